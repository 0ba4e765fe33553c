/*
 * sp - what the two ends of the feed's wire say before and between messages: Scalability Protocols
 * over TCP, version 0, as nng speaks it. (SP: "TCP Mapping for Scalability Protocols", nanomsg.)
 *
 *   connected    each end says 00 'S' 'P' 00, its protocol (2 bytes), 00 00
 *   then         length (8 bytes), message; numbers are big-endian
 *
 * And the sockets that carry it. Shell.
 */
#ifndef FLY_FEED_SP_H
#define FLY_FEED_SP_H

#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

enum {
    SP_GREETING_SIZE = 8,
    SP_LENGTH_SIZE = 8,
    SP_PUB = 0x20,
    SP_SUB = 0x21,
    SP_REQ = 0x30,
    SP_REP = 0x31,
    SP_URL_SIZE = 64,
    SP_READ_SIZE = 64 * 1024,
};

struct sp_address {
    struct sockaddr_storage kernel;
    socklen_t size;
};

/* tcp://ADDRESS:PORT with a numeric address. False: it is none. */
bool sp_address_parse(const char *url, struct sp_address *out);
/* The same for ipc://PATH. */
bool sp_address_parse_ipc(const char *url, struct sp_address *out);
/* A listening Unix socket with the mode 0660, or -1 with errno. It replaces a stale socket, but no
 * live socket and no other file. */
int sp_listen_ipc(const struct sp_address *at, int backlog);
uint16_t sp_address_port(const struct sp_address *at);

void sp_greeting(uint16_t protocol, uint8_t out[static SP_GREETING_SIZE]);
bool sp_greeting_is(const uint8_t in[static SP_GREETING_SIZE], uint16_t protocol);

/* A connection that sends at once, and ends when the other host has been away, or has taken
 * nothing, for `away_s` seconds (≥ 3). */
void sp_tune(int fd, int away_s);
/* recv or send came to nothing, but the connection stands. */
bool sp_later(void);
/* Takes no signals: those are the program's. */
bool sp_thread_start(pthread_t *thread, const char *name, void *(*run)(void *), void *user);

#endif
