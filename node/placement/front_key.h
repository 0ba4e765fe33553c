/*
 * front_key - reads the idempotency key of a request, and generates one for a request without.
 *
 * flyrpc and the HTTP API send the binary form (proto/model/key.h). Other clients have no library
 * that makes this form, so the edge also takes text, and reads the text as those two do.
 */
#ifndef FLY_NODE_PLACEMENT_FRONT_KEY_H
#define FLY_NODE_PLACEMENT_FRONT_KEY_H

#include "node/server/handler.h"

/* The key that the bytes mean. False: they are empty or invalid. */
bool front_key_parse(ProtobufCBinaryData given, struct fly_key *out);
/* Sets the spec's `key`, `spreads` and `keyless`. False: refused here. */
bool front_key_take(const struct front *f, struct rpc_call *call, ProtobufCBinaryData given,
                    struct launch_spec *spec);
/* The text of `key` for people: the caller's own, unless `given` is the binary form. */
void front_key_text(ProtobufCBinaryData given, const struct fly_key *key,
                    char out[static FLY_KEY_TEXT_MAX + 1]);
/* A new text key, for a detached waiter that has none. */
void front_key_of_waiter(char out[static FLY_KEY_TEXT_MAX + 1]);
/* Gives a keyless spec a new key, whose home is the first candidate other than `avoid`. */
void front_key_generate(const struct front *f, struct launch_spec *spec, uint32_t avoid,
                        struct owner_now now);
/* After an unknown outcome, tells the caller of a keyless launch the key for a safe retry. */
void front_key_advise(const struct launch_spec *spec, struct refusal *r);

#endif
