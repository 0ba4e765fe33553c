/*
 * auth - handshakes, sign-in and the token registry.
 */
#ifndef FLY_NODE_AUTH_AUTH_H
#define FLY_NODE_AUTH_AUTH_H

#include "node/server/front.h"

void front_hello(struct front *f, struct rpc_hello *hello, struct owner_now now);
void front_peer_gone(struct front *f, void *peer);

/* What is known of users' tokens, here and at other nodes. */
const struct token_book *front_tokens_create(struct front *f);
const struct token_book *front_tokens_book(const struct front *f);
void front_tokens_destroy(struct front *f);
bool front_tokens_idle(const struct front *f);
void front_tokens_turn(struct front *f, struct owner_now now);
int64_t front_tokens_deadline(const struct front *f);
void front_tokens_abandon(struct front *f, struct owner_now now);
/* Notes a token that is given out. False: too many live. */
bool front_token_made(struct front *f, const struct token_claims *claims);
/* True: refused here, since nobody told for long what was revoked, and that is to be strict. */
bool front_tokens_doubtful(const struct front *f, struct rpc_call *call, int64_t now_ms);
/* Since another node told what was revoked; 0: there is none. */
int64_t front_tokens_unheard_ms(const struct front *f, int64_t now_ms);
/* Puts it into the book, and answers the call when the disk has it. False: refused here. */
bool front_tokens_note(struct front *f, struct rpc_call *call, const struct token_note *note,
                       struct owner_now now);
/* Puts in what another node has told. */
void front_tokens_learn(struct front *f, const struct token_note *note);

/* Takes over the token keys of front_config.keys. */
void front_issuer_load(struct front *f);

#endif
