/*
 * sandbox - keeps a process and its children away from the files of the node, with Landlock.
 */
#ifndef FLY_CLIENT_WORKER_SANDBOX_H
#define FLY_CLIENT_WORKER_SANDBOX_H

#include <stdbool.h>

/* Afterwards the process can write only in `directory`, and can otherwise read only the system's
 * programs and public settings. Does nothing on a kernel without Landlock, about which the node
 * warns. False: errno. */
bool sandbox_enter(const char *directory);

#endif
