/*
 * server_socket - the listening socket and the sockets it accepts. Shell.
 */
#ifndef FLY_DASH_SERVER_SOCKET_H
#define FLY_DASH_SERVER_SOCKET_H

#include <stddef.h>
#include <stdint.h>

#include "dash/http/http.h"
#include "proto/base/status.h"

/* Listens on a numeric address; port 0: any. UNAVAILABLE: taken; INVALID_ARGUMENT: no such address
 * here. */
enum fly_status server_socket_listen(const char *host, uint16_t port, int *fd, uint16_t *bound,
                                     struct fly_error *error);
/* The next connection, not blocking, set up for short messages, and its address; below 0: none now.
 */
int server_socket_accept(int listen_fd, char remote[static HTTP_REMOTE_SIZE]);
/* Whether an accepted connection comes from the address that it was made to. */
bool server_socket_is_local(int fd, const char *remote);
/* A number for an address as text, for counting: IPv4 whole, of IPv6 the network (64 bits). */
uint64_t server_socket_key(const char *remote);

#endif
