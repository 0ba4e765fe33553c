/*
 * token_book - what a cluster knows of its users' tokens: those that a node made, and what was
 * revoked: a token by its id, or all tokens that a subject has, or that a key signed, until then.
 *
 * What admins set for all nodes travels with them: quotas, teams, regions, and who reaches
 * automatic ports.
 *
 * Every node has a copy. Copies are put together in any order, any number of times, and become
 * equal: of a note the later times win (a join semilattice). The note of a token is forgotten when
 * the token has certainly expired. A revocation is extended again and again, unless the book is
 * crowded and nothing needs the revocation. Pure.
 */
#ifndef FLY_NODE_AUTH_CORE_TOKEN_BOOK_H
#define FLY_NODE_AUTH_CORE_TOKEN_BOOK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/auth/token_claims.h"
#include "proto/auth/token_mark.h"
#include "proto/base/index.h"
#include "proto/base/status.h"

enum {
    TOKEN_BOOK_MAX = 8192,
    TOKEN_BOOK_MADE_MAX = 6144,    /* the rest is for what was revoked */
    TOKEN_BOOK_SETTINGS_MAX = 512, /* beside all these */
    TOKEN_BOOK_MEMBERSHIPS_MAX =
        4096, /* likewise. They never expire, so they crowd out no setting */
    TOKEN_BOOK_TEAM_CHANGES_MAX = 2048, /* likewise */
    TOKEN_BOOK_LASTING_MAX = 1024,      /* revocations that outlast their tokens */
    TOKEN_SETTING_MAX = 208,
    TOKEN_GROUP_LENGTH = 32, /* the values of one user's memberships begin alike for so long */
};

/* The value of the default quota's note. No subject has this name. */
#define TOKEN_DEFAULT_QUOTA "*"

/* Values equal fly.v1.TokenNoteKind. */
enum token_note_kind {
    TOKEN_NOTE_ID = 1,         /* a jti */
    TOKEN_NOTE_SUBJECT = 2,    /* all of a subject */
    TOKEN_NOTE_KEY = 3,        /* all that an issuer's key signed: k4.pid.… */
    TOKEN_NOTE_QUOTA = 4,      /* a setting for a subject */
    TOKEN_NOTE_REGION = 5,     /* one about a region */
    TOKEN_NOTE_INVITE = 6,     /* by its id; `revoked_ms`: when it was used */
    TOKEN_NOTE_AUDIENCE = 395, /* a setting of the whole cluster, such as who reaches ports */
    TOKEN_NOTE_TEAMS = 3100,   /* a setting (memberships.h); `subject`: the admin who has set it */
    TOKEN_NOTE_TEAM_CHANGE = 3101, /* a setting that only the history reads; `subject`: likewise */
};

struct token_note {
    enum token_note_kind kind;
    char value[TOKEN_ID_SIZE];
    char subject[TOKEN_SUBJECT_SIZE]; /* ID: whose it is; empty: not known */
    uint32_t scopes;                  /* ID: likewise */
    int64_t expires_ms;               /* the note means nothing afterwards */
    int64_t revoked_ms;               /* what was issued until then is void; 0: nothing is */
    int64_t used_ms;                  /* ID: as in fly.v1.TokenNote; not in the digest */
    int64_t issued_ms;                /* likewise */
    int64_t removed_ms;               /* SUBJECT: the `revoked_ms` of the user's last removal */
    int64_t ended_removal_ms;         /* SUBJECT: the `removed_ms` that an invite has ended */
    int64_t set_ms;                   /* of a setting; 0: it is about tokens */
    uint8_t setting_size;             /* 0: it was taken back */
    uint8_t setting[TOKEN_SETTING_MAX];
};

struct token_book;

/* Memory of token_book_size bytes, zeroed and aligned for any object, is the caller's; pages of
 * notes that are not there stay untouched. `hash_key`: random, secret. */
size_t token_book_size(void);
struct token_book *token_book_init(void *memory, const uint8_t hash_key[static 16]);

/* Whether the form is that of a note; the times are not judged. */
bool token_note_ok(const struct token_note *note);
/* Puts a note in. True: something new came of it. False too when the book is full, which `full`
 * says (may be NULL). FLY_CHECKs the note's form. */
bool token_book_merge(struct token_book *book, const struct token_note *note, bool *full);
/* Extends the revocations that would expire soon. Of too many, those of single tokens lapse first.
 * `passed_ms`, here and below: a date that has certainly passed (timeline.h). */
void token_book_extend(struct token_book *book, int64_t passed_ms);
/* Extends the revocations that cover this token, however many others there are. */
void token_book_keep(struct token_book *book, const char *id, const char *subject, const char *kid,
                     int64_t passed_ms);
/* Whether another node's note is worth merging: it has not expired, or would be extended. */
bool token_book_wants(const struct token_book *book, const struct token_note *note,
                      int64_t passed_ms);
/* Forgets what has expired. */
void token_book_expire(struct token_book *book, int64_t passed_ms);
/* In no order; NULL past the end. Lent until the next change. */
const struct token_note *token_book_at(const struct token_book *book, size_t i);
size_t token_book_count(const struct token_book *book);
/* How many of the notes are TOKEN_NOTE_TEAMS. */
size_t token_book_memberships(const struct token_book *book);
/* For so many further notes of one of the two kinds about teams. */
size_t token_book_team_room(const struct token_book *book, enum token_note_kind kind);
/* NULL: there is none. */
const struct token_note *token_book_find(const struct token_book *book, enum token_note_kind kind,
                                         const char *value);
/* These two list the TOKEN_NOTE_TEAMS whose values begin with `group`, and perhaps further notes.
 */
struct index_cursor token_book_search_group(const struct token_book *book, const char *group);
const struct token_note *token_book_next(const struct token_book *book, struct index_cursor *at);
/* Equal for equal books, whatever the order; 0 for an empty one. */
uint64_t token_book_digest(const struct token_book *book);
/* Another number after each change. */
uint64_t token_book_version(const struct token_book *book);

/* Likewise, of the settings alone. */
uint64_t token_book_settings_version(const struct token_book *book);

struct token_revocations token_book_revocations(const struct token_book *book, const char *subject,
                                                const char *kid);
/* When a token was revoked; 0: it was not. `kid`: of the key that signed it. An id with points in
 * it is of a token that was made from another one, whose id stands before the last point: it ends
 * with that one. A token with a fitting mark (token_mark.h) is newer than the revocations of its
 * subject and key, and one with an earlier subject mark is older. O(points). */
int64_t token_book_revoked(const struct token_book *book, const char *id, const char *subject,
                           const char *kid, int64_t issued_ms);
/* Whether the user was removed, and has not been invited since. No clock decides that. */
bool token_book_has_removed(const struct token_book *book, const char *subject);
/* Whether a token of the user is on record, and not revoked. O(notes). */
bool token_book_has_token(const struct token_book *book, const char *subject);
/* Whether the note is of an invite that is neither used, revoked nor expired. NULL is fine. */
bool token_book_invites(const struct token_book *book, const struct token_note *note,
                        int64_t wall_ms);

#endif
