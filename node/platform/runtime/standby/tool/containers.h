/* containers - finds and kills the processes of a VM without the help of its keeper. */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_CONTAINERS_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_CONTAINERS_H

/* Sends SIGKILL to every process in the cgroup of the VM with this directory and id. */
void containers_kill(int dir, const char *vm);
/* Sends SIGKILL to the processes of VMs that have mounted this image, whose path is canonical, and
 * SIGTERM to their keepers. It reads only /proc and /sys, so it waits for no disk. */
void containers_kill_users(const char *image);
/* Sends them any signal, and leaves their keepers alone. */
void containers_signal_users(const char *image, int number);

#endif
