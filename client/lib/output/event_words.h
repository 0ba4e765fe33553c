/* event_words - what has happened in an event, and why a VM has ended, and who has got access to
 * it, for people. */
#ifndef FLY_CLIENT_LIB_OUTPUT_EVENT_WORDS_H
#define FLY_CLIENT_LIB_OUTPUT_EVENT_WORDS_H

#include "fly/v1/common.pb-c.h"
#include "proto/events/event_kind.h"

enum { END_WORDS_SIZE = 96 };

/* As in JSON, such as "lease_lost"; empty if the cause is not known. */
const char *end_cause_name(Fly__V1__EndCause cause);
enum event_kind event_kind_of_message(const Fly__V1__Event *event);
/* "failed its cleaning" */
const char *event_words(const Fly__V1__Event *event);

/* "expired", "released by ana", "lease lost" or "destroyed by ben", of a VM's last event. Empty if
 * the event has no cause. Returns `out`. */
const char *end_words(const Fly__V1__Event *event, char out[static END_WORDS_SIZE]);
/* "allowed", "taken"; "" for none. */
const char *access_change_name(Fly__V1__AccessChange change);
/* "allowed ben", "offered to ben", "taken from ana" or "moved from ID". Empty for any other event.
 * Returns `out`. */
const char *access_words(const Fly__V1__Event *event, char out[static END_WORDS_SIZE]);

#endif
