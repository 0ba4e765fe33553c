/*
 * front - the publisher's end of the wire, and the way from there to nng's PUB. Shell.
 *
 *   subscriber ══ SP over TCP ══▶ outer │ a line │ inner ══ SP over a private socket ══▶ PUB
 *
 * nng 1.5.2 takes EPIPE for the end of its own listener, so one connection that ends at the wrong
 * moment of its greeting would end the feed for all who come later. Here nng's listener meets only
 * connections that this file makes, and nng itself ends each. One thread carries the bytes, and
 * takes from nng only as fast as the subscriber takes them: nng keeps the queue of each, and drops
 * what is too much. A heartbeat needs no queue, so the thread writes it to each idle line itself.
 */
#ifndef FLY_FEED_FRONT_H
#define FLY_FEED_FRONT_H

#include "proto/base/bytes.h"
#include "proto/feed/counts.h"
#include "proto/feed/sp.h"

struct feed_front;

/* Listens at `at`. A Unix socket gets the mode 0660, replaces a socket that nobody listens on, and
 * is removed at the end; its wire is SP over IPC.
 * `door`: where nng listens, open for as long as this stands; `counts` gets
 * refused, opened and closed. Returns 0 or an errno. */
int feed_front_create(struct feed_front **out, const struct sp_address *at, int door,
                      struct feed_counts *counts);
uint16_t feed_front_port(const struct feed_front *f);
/* Any thread: sends a copy to each TCP subscriber that is between two messages. False: too many
 * bytes wait for the thread. */
bool feed_front_send_to_idle(struct feed_front *f, struct fly_bytes message);
/* After nng's listener was closed. */
void feed_front_destroy(struct feed_front *f);

#endif
