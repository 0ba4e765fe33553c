/*
 * nbd_server - serves the relay's disks to the group's qemu-storage-daemon, which is the only
 * client. An export's name is the volume's index. Source: the NBD protocol (doc/proto.md of the NBD
 * project), with fixed newstyle negotiation and structured replies. Shell.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_STREAM_NBD_SERVER_H
#define FLY_NODE_RUNTIME_STANDBY_STREAM_NBD_SERVER_H

/* Performs one request at a time, until the connection ends. Borrows `fd`. */
void nbd_server_serve(int fd);

#endif
