/*
 * shape - the JSON and the words of regions, machines, VMs, events, members, slices and errors: a
 * contract with programs.
 *
 * Strings keep all their characters; shape_dump makes of them what a terminal may have. Every
 * json_t is the caller's; NULL: no memory.
 */
#ifndef FLY_CLIENT_SHAPE_H
#define FLY_CLIENT_SHAPE_H

#include <jansson.h>
#include <stdint.h>

#include "client/lib/output/json_out.h"
#include "client/lib/output/running.h"
#include "client/lib/session/session.h"
#include "fly/v1/admin.pb-c.h"
#include "fly/v1/edge.pb-c.h"

/* Bytes that are no UTF-8 become '?'; NULL is "". */
json_t *shape_text(const char *text);
/* The same without a limit on its length, for a cursor of many slices. */
json_t *shape_cursor(const char *text);
/* Null for NULL and for "". */
json_t *shape_text_or_null(const char *text);
/* RFC 3339, or null for 0. */
json_t *shape_time_or_null(int64_t unix_ms);
/* json_dumps(3), with \uXXXX for characters that move a cursor, change direction or draw nothing.
 */
char *shape_dump(const json_t *value, size_t flags);
json_t *shape_region(const Fly__V1__Region *region);
json_t *shape_host(const Fly__V1__Host *host);
json_t *shape_machine(const Fly__V1__Machine *machine);
/* An array of labels or conditions, which is empty for an empty list. */
json_t *shape_labels(const char *list);
/* NULL for an empty list. */
json_t *shape_teams_if_any(const char *list);
json_t *shape_vm(const Fly__V1__Vm *vm);
/* The HTTP API publishes neither `key` nor `seq`, and has "" for a missing name. */
enum shape_reader { SHAPE_FOR_COMMAND, SHAPE_FOR_HTTP };
/* Writes the members into an open object. */
void shape_put_vm(struct json_out *out, const Fly__V1__Vm *vm, enum shape_reader reader);
/* An array of a list such as "db,prod". */
json_t *shape_words(const char *list);
/* cursor: where to resume after this event; NULL: not known, left out. */
json_t *shape_event(const Fly__V1__Event *event, const char *cursor);
void shape_put_event(struct json_out *out, const Fly__V1__Event *event, const char *cursor);
json_t *shape_member(const Fly__V1__Member *member);
json_t *shape_slice(const Fly__V1__SliceInfo *slice);
/* `state`: valid, expired, used or revoked, as the caller's clock has it. */
json_t *shape_join_token(const Fly__V1__JoinTokenInfo *token, const char *state);
/* {"error": {"code", "reason", "message", "retryable", "hint"}} */
json_t *shape_error(const struct failure *failure);

/* "started"; "unknown" for numbers of a newer server. */
const char *shape_vm_state(uint32_t state);
/* "started", "failed: exit code 3, 2 restarts" */
enum { SHAPE_VM_WORDS_SIZE = RUNNING_WHY_SIZE + 16 };
void shape_vm_words(const struct running *r, char out[static SHAPE_VM_WORDS_SIZE]);
/* Only the state, or "sleeping". */
const char *shape_vm_word(const struct running *r);
/* "alive", "stalled" (alive, but its node does not serve), "suspect", "dead", "left", "unknown". */
const char *shape_member_state(const Fly__V1__Member *member);
/* The address that RPC is spoken at; a dead node's is where it was. */
const char *shape_member_address(const Fly__V1__Member *member);
/* By name, any case; false when there is no such state. */
bool shape_vm_state_find(const char *name, uint32_t *out);
/* "vm_started", "machine_added" … */
const char *shape_event_type(uint32_t type);
/* By name, any case; false when there is no such type: then *near is the one that may be meant, or
 * NULL. */
bool shape_event_type_find(const char *name, uint32_t *out, const char **near);
/* "vm_started, vm_destroyed, …": all of them. */
enum { SHAPE_EVENT_TYPES_TEXT = 256 };
void shape_event_types(char out[static SHAPE_EVENT_TYPES_TEXT]);

#endif
