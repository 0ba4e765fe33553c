/*
 * token_mark - how a token shows that it was issued after a revocation, whatever the clocks said.
 *
 * A revocation of a subject or a key ends the tokens that were issued until its time, and a wrong
 * clock may have put that time years ahead. An issuer therefore ends a token's id with a hash of
 * the two revocation times that it knows. The mark fits only until the next revocation, because
 * each revocation has a later time than the one before.
 *
 * A token that is made from a state directory is unknown to the registry, and a wrong clock may
 * date it after a later revocation. Its id therefore also has a subject mark, which shows the last
 * revocation of its subject that the issuer knew. Pure.
 */
#ifndef FLY_PROTO_AUTH_TOKEN_MARK_H
#define FLY_PROTO_AUTH_TOKEN_MARK_H

#include <stdbool.h>
#include <stdint.h>

enum { TOKEN_MARK_SIZE = 3 };

/* When a token's subject and its key were last revoked; 0: never. */
struct token_revocations {
    int64_t subject_ms;
    int64_t key_ms;
};

void token_mark_of(struct token_revocations known, uint8_t out[static TOKEN_MARK_SIZE]);
/* Overwrites the end of a random id of at least 16 hex digits, unless nothing was revoked. */
void token_mark_put(char *id, struct token_revocations known);
/* An id that extends another id after a point has the mark of that id. */
bool token_mark_fits(const char *id, struct token_revocations known);
/* For a random id of 32 hex digits. It leaves room for the mark of token_mark_put. */
void token_mark_put_subject(char *id, int64_t subject_ms);
/* Whether the id has a subject mark, and that is not of the revocation at `subject_ms`. */
bool token_mark_predates(const char *id, int64_t subject_ms);

#endif
