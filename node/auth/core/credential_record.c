#include "node/auth/core/credential_record.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/timeline.h"

#define REMOVAL_MS (CREDENTIAL_REMOVAL_DAYS * INT64_C(86400000))

static int compare_key(const Fly__V1__Credential *c, const char *owner, const char *target)
{
    const int order = strcmp(c->owner, owner);

    return order != 0 ? order : strcmp(c->target, target);
}

/* The index of the entry, or of the place where it belongs. */
static size_t locate(const Fly__V1__CredentialRecord *record, const char *owner, const char *target)
{
    size_t low = 0;

    for (size_t high = record->n_entries; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (compare_key(record->entries[middle]->credential, owner, target) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

Fly__V1__CredentialEntry *credential_record_find(const Fly__V1__CredentialRecord *record,
                                                 const char *owner, const char *target)
{
    const size_t at = locate(record, owner, target);

    return at < record->n_entries &&
                   compare_key(record->entries[at]->credential, owner, target) == 0
               ? record->entries[at]
               : NULL;
}

/* A total order, so that every node chooses the same entry. */
static bool prevails(const Fly__V1__CredentialEntry *a, const Fly__V1__CredentialEntry *b)
{
    const Fly__V1__Credential *x = a->credential;
    const Fly__V1__Credential *y = b->credential;

    if (x->changed_ms != y->changed_ms) {
        return x->changed_ms > y->changed_ms;
    }
    int order = strcmp(a->secret, b->secret); /* a removal comes first */
    order = order != 0 ? order : strcmp(x->user, y->user);
    order = order != 0 ? order : strcmp(x->host_key, y->host_key);
    order = order != 0 ? order : strcmp(x->public_key, y->public_key);
    order = order != 0 ? order : strcmp(x->added_by, y->added_by);
    order = order != 0 ? order : strcmp(y->removed_by, x->removed_by);
    order = order != 0 ? order : (x->added_ms > y->added_ms) - (x->added_ms < y->added_ms);
    return order != 0 ? order < 0 : x->verified && !y->verified;
}

static void merge_entry(Fly__V1__CredentialRecord *record, Fly__V1__CredentialEntry *entry)
{
    const Fly__V1__Credential *c = entry->credential;
    const size_t at = locate(record, c->owner, c->target);

    if (credential_record_find(record, c->owner, c->target) == NULL) {
        for (size_t i = record->n_entries++; i > at; i--) {
            record->entries[i] = record->entries[i - 1];
        }
        record->entries[at] = entry;
    } else if (prevails(entry, record->entries[at])) {
        record->entries[at] = entry;
    }
}

void credential_record_merge(Fly__V1__CredentialRecord *record,
                             const Fly__V1__CredentialRecord *other, int64_t passed_ms)
{
    size_t kept = 0;

    for (size_t i = 0; i < other->n_entries; i++) {
        const Fly__V1__Credential *c = other->entries[i]->credential;
        if (c != NULL && c->changed_ms > 0 && c->changed_ms < INT64_MAX / 2) {
            merge_entry(record, other->entries[i]);
        }
    }
    for (size_t i = 0; i < record->n_entries; i++) {
        Fly__V1__CredentialEntry *entry = record->entries[i];
        if (!credential_is_removed(entry) ||
            entry->credential->changed_ms + REMOVAL_MS > passed_ms) {
            record->entries[kept++] = entry;
        }
    }
    record->n_entries = kept;
}

int64_t credential_owner_revoked_ms(const struct token_book *book, const char *owner)
{
    const struct token_note *note = token_book_find(book, TOKEN_NOTE_SUBJECT, owner);

    return note != NULL ? note->revoked_ms : 0;
}

/* An empty text may be a constant. */
static void erase(char *text)
{
    if (text[0] != '\0') {
        memset(text, 0, strlen(text));
    }
}

/* A credential that is dated far ahead of a revocation that has only just happened is older. */
static bool precedes(int64_t changed_ms, int64_t revoked_ms, int64_t wall_ms)
{
    const bool is_fresh = revoked_ms != 0 && llabs(wall_ms - revoked_ms) <= TIMELINE_JUMP_MS;

    return changed_ms <= revoked_ms || (is_fresh && timeline_is_ahead(changed_ms, revoked_ms));
}

void credential_record_revoke(Fly__V1__CredentialRecord *record, const struct token_book *book,
                              int64_t wall_ms)
{
    for (size_t i = 0; i < record->n_entries; i++) {
        Fly__V1__Credential *c = record->entries[i]->credential;
        const int64_t revoked_ms = credential_owner_revoked_ms(book, c->owner);
        if (!credential_is_removed(record->entries[i]) &&
            precedes(c->changed_ms, revoked_ms, wall_ms)) {
            erase(record->entries[i]->secret);
            erase(c->user);
            erase(c->public_key);
            erase(c->host_key);
            c->verified = false;
            c->changed_ms = c->changed_ms > revoked_ms ? c->changed_ms : revoked_ms;
        }
    }
}

int64_t credential_record_next_ms(const Fly__V1__CredentialRecord *record,
                                  const struct token_book *book, const Fly__V1__Credential *changed,
                                  int64_t wall_ms)
{
    const Fly__V1__CredentialEntry *old =
        credential_record_find(record, changed->owner, changed->target);
    int64_t last_ms = credential_owner_revoked_ms(book, changed->owner);

    if (old != NULL && old->credential->changed_ms > last_ms) {
        last_ms = old->credential->changed_ms;
    }
    return wall_ms > last_ms ? wall_ms : last_ms + 1;
}

static size_t size_of(const Fly__V1__CredentialEntry *entry)
{
    enum { FRAMING = 3 };

    return protobuf_c_message_get_packed_size(&entry->base) + FRAMING;
}

enum fly_status credential_record_admit(const Fly__V1__CredentialRecord *record,
                                        const Fly__V1__CredentialEntry *entry,
                                        struct fly_error *error)
{
    const char *owner = entry->credential->owner;
    const Fly__V1__CredentialEntry *old =
        credential_record_find(record, owner, entry->credential->target);
    size_t total = size_of(entry);
    size_t own = total;

    if (old != NULL && size_of(entry) <= size_of(old)) {
        return FLY_OK;
    }
    for (size_t i = 0; i < record->n_entries; i++) {
        const size_t size = record->entries[i] != old ? size_of(record->entries[i]) : 0;
        total += size;
        own += strcmp(record->entries[i]->credential->owner, owner) == 0 ? size : 0;
    }
    if (own > CREDENTIAL_OWNER_BYTES_MAX) {
        return fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                             "the credentials of %s would exceed the limit of %d KiB", owner,
                             CREDENTIAL_OWNER_BYTES_MAX >> 10);
    }
    return total <= CREDENTIAL_RECORD_BYTES_MAX
               ? FLY_OK
               : fly_error_set(error, FLY_RESOURCE_EXHAUSTED,
                               "the cluster's credentials would exceed the limit of %d KiB",
                               CREDENTIAL_RECORD_BYTES_MAX >> 10);
}

void credential_record_select(const Fly__V1__CredentialRecord *record, const char *owner,
                              const char *address, Fly__V1__CredentialRecord *out)
{
    struct credential_target wanted = {.kind = CREDENTIAL_REGISTRY};
    struct credential_target target;

    out->n_entries = 0;
    if (address[0] != '\0' && credential_target_parse(address, &wanted, NULL) != FLY_OK) {
        return;
    }
    for (size_t i = 0; i < record->n_entries; i++) {
        Fly__V1__CredentialEntry *entry = record->entries[i];
        if (credential_is_removed(entry) || strcmp(entry->credential->owner, owner) != 0 ||
            credential_target_parse(entry->credential->target, &target, NULL) != FLY_OK ||
            target.kind != wanted.kind) {
            continue;
        }
        if (wanted.kind != CREDENTIAL_REGISTRY && credential_target_covers(&target, &wanted)) {
            out->entries[0] = entry; /* a narrower target sorts later */
            out->n_entries = 1;
        } else if (wanted.kind == CREDENTIAL_REGISTRY &&
                   (address[0] == '\0' || credential_target_covers(&wanted, &target))) {
            out->entries[out->n_entries++] = entry;
        }
    }
}
