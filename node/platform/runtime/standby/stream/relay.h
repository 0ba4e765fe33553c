/*
 * relay - the process between qemu-storage-daemon and the images of a group with a synchronous
 * standby. It performs the daemon's requests, and streams the changes. Shell.
 *
 *   ext4 ─ loop ─ FUSE ─ daemon ─ nbd_server ─ disks ─┬─ image
 *                                                     └─ outlet ─ TLS ─ the standby's receiver
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_STREAM_RELAY_H
#define FLY_NODE_RUNTIME_STANDBY_STREAM_RELAY_H

#include <stddef.h>
#include <sys/types.h>

/* Forks the relay of the working directory's group, which dies with the caller. Its sockets exist
 * when this returns. -1: errno. */
pid_t relay_start(const int *images, size_t count, int status_file);

#endif
