/*
 * credential_record - the rules for the record of stored credentials. Pure.
 *
 * Copies of the record merge in any order and become equal: for each owner and target, the later
 * entry prevails. A removal leaves an entry without a secret, so that an older copy or a backup
 * cannot bring the credential back.
 */
#ifndef FLY_NODE_AUTH_CORE_CREDENTIAL_RECORD_H
#define FLY_NODE_AUTH_CORE_CREDENTIAL_RECORD_H

#include "fly/v1/credential_nodes.pb-c.h"
#include "node/auth/core/token_book.h"
#include "proto/model/credential_target.h"

enum {
    CREDENTIAL_REMOVAL_DAYS = 400, /* longer than a node can be away and still return */
    CREDENTIAL_OWNER_BYTES_MAX = 64 << 10,
    /* Two records that have diverged must still fit into one message when they are merged. */
    CREDENTIAL_RECORD_BYTES_MAX = 448 << 10,
};

static inline bool credential_is_removed(const Fly__V1__CredentialEntry *entry)
{
    return entry->secret[0] == '\0';
}

/* `record` is sorted by owner and target, and its array has room for the entries of `other`. It
 * then borrows those that prevail. Removals that are old by `passed_ms` (timeline.h) are left out.
 */
void credential_record_merge(Fly__V1__CredentialRecord *record,
                             const Fly__V1__CredentialRecord *other, int64_t passed_ms);
/* Turns a credential that was stored before its owner was revoked into a removal, in place. */
void credential_record_revoke(Fly__V1__CredentialRecord *record, const struct token_book *book,
                              int64_t wall_ms);

/* NULL: there is neither a credential nor a removal. */
Fly__V1__CredentialEntry *credential_record_find(const Fly__V1__CredentialRecord *record,
                                                 const char *owner, const char *target);
/* When all tokens of the user were last revoked; 0: never. */
int64_t credential_owner_revoked_ms(const struct token_book *book, const char *owner);
/* The `changed_ms` with which a change prevails, even if the clock went back. */
int64_t credential_record_next_ms(const Fly__V1__CredentialRecord *record,
                                  const struct token_book *book, const Fly__V1__Credential *changed,
                                  int64_t wall_ms);
/* RESOURCE_EXHAUSTED: the entry would exceed a limit. */
enum fly_status credential_record_admit(const Fly__V1__CredentialRecord *record,
                                        const Fly__V1__CredentialEntry *entry,
                                        struct fly_error *error);
/* Fills `out`, whose array has room for the whole record, as CredentialNodes.Lend describes. */
void credential_record_select(const Fly__V1__CredentialRecord *record, const char *owner,
                              const char *address, Fly__V1__CredentialRecord *out);

#endif
