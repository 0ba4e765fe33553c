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
/* Notes once a day that a long-lived token is in use, so that doctor can warn of its expiry. */
void token_note_use(struct front *f, const struct gate_peer *user, int64_t wall_ms);
/* True: refused here, since nobody told for long what was revoked, and that is to be strict. */
bool front_tokens_doubtful(const struct front *f, struct rpc_call *call, int64_t now_ms);
/* Since another node told what was revoked; 0: there is none. */
int64_t front_tokens_unheard_ms(const struct front *f, int64_t now_ms);
/* Puts it into the book, and answers the call when the disk has it. False: refused here. */
bool front_tokens_note(struct front *f, struct rpc_call *call, const struct token_note *note,
                       struct owner_now now);
/* The same for several settings, or none. The book must have room for them. */
bool front_tokens_notes(struct front *f, struct rpc_call *call, const struct token_note *notes,
                        size_t count, struct owner_now now);
/* Puts in what another node has told. */
void front_tokens_learn(struct front *f, const struct token_note *note);

/* The cluster's time, or a later one if this node knows that the clock is behind. */
int64_t token_latest_ms(const struct front *f, struct owner_now now);
/* The subject of the token that a key holder signs for each backup job. */
#define TOKEN_BACKUP_SUBJECT "flylight-backup"

/* For the mark (token_mark.h) of a token that this key holder signs now. */
struct token_revocations token_revocations_known(const struct front *f, const char *subject);
void token_revoke_id(struct front *f, const char *id, struct owner_now now);
/* Whether the user may be given a key or a machine, which a removed one may not. False: refused. */
bool front_user_is_present(const struct front *f, struct rpc_call *call, const char *user);
/* The user is being invited. A removed name begins without teams. */
void token_end_removal(struct front *f, const char *user);
/* Something that this token began could resume. Call it at least twice a minute, and the token's
 * revocations never lapse. */
void token_keep_revoked(struct front *f, const char *id, const char *subject, const char *kid);

/* Takes over the token keys of front_config.keys. */
void front_issuer_load(struct front *f);

#endif
