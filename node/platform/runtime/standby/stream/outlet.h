/*
 * outlet - the relay's connection to the standby, with the frames that wait for it.
 * node/platform/standby/core/write_stream.h decides who waits. Shell; one for each process, and any
 * thread may call it.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_STREAM_OUTLET_H
#define FLY_NODE_RUNTIME_STANDBY_STREAM_OUTLET_H

#include "node/platform/runtime/standby/stream/control.h"
#include "node/platform/runtime/standby/stream/frame.h"

void outlet_init(int status_file);
/* Sends, receives and watches the time. */
_Noreturn void outlet_run(void);

/* Takes the socket over. False: another stream has not ended. */
bool outlet_begin(const struct relay_order *order, int socket);
/* Whether the stream that began with that round is connected. */
bool outlet_carries(uint64_t round);
/* Precedes the frames of at most STREAM_DATA_MAX changed bytes. */
void outlet_await_room(bool for_program);
/* Queues DATA or ZERO, or drops it if no stream is connected. */
void outlet_add_change(const struct stream_frame *frame, uint64_t volume_size);
/* Returns the position to wait for. */
uint64_t outlet_add_flush(uint32_t volume);
/* Returns when the flush may be acknowledged. */
void outlet_await_release(uint64_t position);
/* False: that stream has ended first. */
bool outlet_await_confirmation(uint64_t round, uint64_t position);
/* Ends a batch, and waits likewise. */
bool outlet_commit(uint64_t round);

/* Breaks the stream, because the content of an image is unknown. */
void outlet_report_disk_error(int error);
/* Breaks that stream unless it is live. */
void outlet_abandon_join(uint64_t round);
void outlet_end(uint64_t id);
void outlet_waive(uint64_t position);
void outlet_want_end(void);

#endif
