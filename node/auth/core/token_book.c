#include "node/auth/core/token_book.h"

#include <string.h>

#include <sodium.h>

#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/index.h"
#include "proto/base/timeline.h"

enum {
    NOTES_MAX = TOKEN_BOOK_MAX + TOKEN_BOOK_SETTINGS_MAX + TOKEN_BOOK_MEMBERSHIPS_MAX +
                TOKEN_BOOK_TEAM_CHANGES_MAX
};

/* Twice this is the longest life that any version accepts for a note. */
#define EXTENSION_MS (183 * INT64_C(86400000))

struct token_book {
    uint8_t hash_key[16];
    uint64_t version;
    uint64_t settings_version;
    uint64_t digest;
    uint32_t count;
    uint32_t made;  /* notes of tokens that nobody revoked */
    uint32_t broad; /* revocations of subjects and keys */
    uint32_t settings;
    uint32_t memberships; /* these two: of those */
    uint32_t team_changes;
    struct index by_value;
    struct token_note notes[NOTES_MAX];
};

_Static_assert(crypto_shorthash_KEYBYTES == 16, "the key's size");

static size_t head_size(void)
{
    return (sizeof(struct token_book) + 15) & ~(size_t)15;
}

size_t token_book_size(void)
{
    return head_size() + index_size(NOTES_MAX);
}

struct token_book *token_book_init(void *memory, const uint8_t hash_key[static 16])
{
    struct token_book *book = memory;

    memcpy(book->hash_key, hash_key, sizeof book->hash_key);
    index_init(&book->by_value, (uint8_t *)memory + head_size(), NOTES_MAX);
    return book;
}

/* --- notes --- */

static bool printable(const char *text)
{
    for (; *text != '\0'; text++) {
        if (*text <= ' ' || *text > '~') {
            return false;
        }
    }
    return true;
}

bool token_note_ok(const struct token_note *note)
{
    bool value = note->value[0] != '\0' && printable(note->value);
    const bool sets = note->kind == TOKEN_NOTE_QUOTA || note->kind == TOKEN_NOTE_REGION ||
                      note->kind == TOKEN_NOTE_AUDIENCE || note->kind == TOKEN_NOTE_TEAMS ||
                      note->kind == TOKEN_NOTE_TEAM_CHANGE;

    if (sets ? note->set_ms <= 0 || note->revoked_ms != 0 || note->setting_size > TOKEN_SETTING_MAX
             : note->set_ms != 0 || note->setting_size != 0) {
        return false;
    }
    switch (note->kind) {
    case TOKEN_NOTE_QUOTA:
        return fly_name_ok(note->value) || strcmp(note->value, TOKEN_DEFAULT_QUOTA) == 0;
    case TOKEN_NOTE_TEAMS:
    case TOKEN_NOTE_TEAM_CHANGE:
    case TOKEN_NOTE_REGION:
    case TOKEN_NOTE_AUDIENCE:
        return value;
    case TOKEN_NOTE_ID:
        return value && (note->subject[0] == '\0' || fly_name_ok(note->subject));
    case TOKEN_NOTE_INVITE:
        return value && fly_name_ok(note->subject);
    case TOKEN_NOTE_SUBJECT:
        return fly_name_ok(note->value) && note->revoked_ms > 0;
    case TOKEN_NOTE_KEY:
        return value && note->revoked_ms > 0;
    default:
        return false;
    }
}

static uint32_t hash_of(const struct token_book *book, enum token_note_kind kind, const char *value)
{
    uint8_t text[1 + TOKEN_ID_SIZE];
    uint8_t hash[crypto_shorthash_BYTES];
    const size_t size =
        strnlen(value, kind == TOKEN_NOTE_TEAMS ? TOKEN_GROUP_LENGTH : TOKEN_ID_SIZE);

    text[0] = (uint8_t)kind;
    memcpy(text + 1, value, size);
    (void)crypto_shorthash(hash, text, 1 + size, book->hash_key);
    return fly_load_u32(hash);
}

/* Nodes compare these: no key goes in, and none of what only some of them know. */
static uint64_t digest_of(const struct token_note *note)
{
    enum { TIMES_END = 1 + TOKEN_ID_SIZE + 16 };
    uint8_t bytes[TIMES_END + TOKEN_SETTING_MAX] = {(uint8_t)note->kind};
    uint8_t hash[crypto_generichash_BYTES];

    memcpy(bytes + 1, note->value, strlen(note->value));
    fly_store_u64(bytes + 1 + TOKEN_ID_SIZE, (uint64_t)note->expires_ms);
    fly_store_u64(bytes + 9 + TOKEN_ID_SIZE, (uint64_t)(note->revoked_ms + note->set_ms));
    memcpy(bytes + TIMES_END, note->setting, note->setting_size);
    size_t size = TIMES_END + (size_t)note->setting_size;
    if (note->kind == TOKEN_NOTE_SUBJECT && note->removed_ms != 0) { /* it has no setting */
        fly_store_u64(bytes + TIMES_END, (uint64_t)note->removed_ms);
        fly_store_u64(bytes + TIMES_END + 8, (uint64_t)note->ended_removal_ms);
        size = TIMES_END + 16;
    }
    (void)crypto_generichash(hash, sizeof hash, bytes, size, NULL, 0);
    return fly_load_u64(hash);
}

/* The note of a used invite is no revocation: the slice that recorded the use refuses the next. */
static bool is_revocation(const struct token_note *note)
{
    return note->revoked_ms != 0 && note->kind != TOKEN_NOTE_INVITE;
}

static bool is_made(const struct token_note *note)
{
    return note->set_ms == 0 && !is_revocation(note);
}

static uint32_t slot_of(const struct token_book *book, enum token_note_kind kind, const char *value)
{
    if (strnlen(value, TOKEN_ID_SIZE) == TOKEN_ID_SIZE) {
        return UINT32_MAX;
    }
    struct index_cursor at = index_search(&book->by_value, hash_of(book, kind, value));

    for (;;) {
        uint32_t i = index_next(&book->by_value, &at);
        if (i == UINT32_MAX ||
            (book->notes[i].kind == kind && strcmp(book->notes[i].value, value) == 0)) {
            return i;
        }
    }
}

const struct token_note *token_book_find(const struct token_book *book, enum token_note_kind kind,
                                         const char *value)
{
    uint32_t i = slot_of(book, kind, value);

    return i != UINT32_MAX ? &book->notes[i] : NULL;
}

struct index_cursor token_book_search_group(const struct token_book *book, const char *group)
{
    return index_search(&book->by_value, hash_of(book, TOKEN_NOTE_TEAMS, group));
}

const struct token_note *token_book_next(const struct token_book *book, struct index_cursor *at)
{
    return token_book_at(book, index_next(&book->by_value, at));
}

/* --- changes --- */

static void count_note(struct token_book *book, const struct token_note *note, bool in)
{
    book->digest ^= digest_of(note);
    book->made += is_made(note) ? (in ? 1 : UINT32_MAX) : 0;
    if (note->kind == TOKEN_NOTE_SUBJECT || note->kind == TOKEN_NOTE_KEY) {
        book->broad = in ? book->broad + 1 : book->broad - 1;
    }
    book->settings += note->set_ms != 0 ? (in ? 1 : UINT32_MAX) : 0;
    book->memberships += note->kind == TOKEN_NOTE_TEAMS ? (in ? 1 : UINT32_MAX) : 0;
    book->team_changes += note->kind == TOKEN_NOTE_TEAM_CHANGE ? (in ? 1 : UINT32_MAX) : 0;
    book->settings_version += note->set_ms != 0;
}

static int64_t later(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

/* Of two settings the later one, and of one moment always the same one. */
static bool replaces(const struct token_note *note, const struct token_note *have)
{
    if (note->set_ms != have->set_ms) {
        return note->set_ms > have->set_ms;
    }
    if (note->setting_size != have->setting_size) {
        return note->setting_size > have->setting_size;
    }
    return memcmp(note->setting, have->setting, note->setting_size) > 0;
}

static bool merge_into(struct token_book *book, struct token_note *have,
                       const struct token_note *note)
{
    struct token_note both = *have;

    both.expires_ms = later(have->expires_ms, note->expires_ms);
    both.revoked_ms = later(have->revoked_ms, note->revoked_ms);
    both.used_ms = later(have->used_ms, note->used_ms);
    both.issued_ms = later(have->issued_ms, note->issued_ms);
    both.removed_ms = later(have->removed_ms, note->removed_ms);
    both.ended_removal_ms = later(have->ended_removal_ms, note->ended_removal_ms);
    if (have->subject[0] == '\0') {
        memcpy(both.subject, note->subject, sizeof both.subject);
        both.scopes = note->scopes;
    }
    if (replaces(note, have)) {
        both = *note;
    } else if (have->set_ms != 0 ||
               (both.expires_ms == have->expires_ms && both.revoked_ms == have->revoked_ms &&
                both.used_ms == have->used_ms && both.issued_ms == have->issued_ms &&
                both.removed_ms == have->removed_ms &&
                both.ended_removal_ms == have->ended_removal_ms && both.scopes == have->scopes &&
                strcmp(both.subject, have->subject) == 0)) {
        return false;
    }
    count_note(book, have, false);
    *have = both;
    count_note(book, have, true);
    book->version++;
    return true;
}

static bool has_room(const struct token_book *book, const struct token_note *note)
{
    if (note->kind == TOKEN_NOTE_TEAMS || note->kind == TOKEN_NOTE_TEAM_CHANGE) {
        return token_book_team_room(book, note->kind) > 0;
    }
    if (note->set_ms != 0) {
        return book->settings - book->memberships - book->team_changes < TOKEN_BOOK_SETTINGS_MAX;
    }
    return book->count - book->settings < TOKEN_BOOK_MAX &&
           (!is_made(note) || book->made < TOKEN_BOOK_MADE_MAX);
}

bool token_book_merge(struct token_book *book, const struct token_note *note, bool *full)
{
    struct token_note clean = {.kind = note->kind,
                               .scopes = note->scopes,
                               .expires_ms = note->expires_ms,
                               .revoked_ms = note->revoked_ms,
                               .used_ms = note->used_ms,
                               .issued_ms = note->issued_ms,
                               .removed_ms = note->removed_ms,
                               .ended_removal_ms = note->ended_removal_ms,
                               .set_ms = note->set_ms,
                               .setting_size = note->setting_size};

    FLY_CHECK(token_note_ok(note));
    memcpy(clean.setting, note->setting, note->setting_size);
    memcpy(clean.value, note->value, strlen(note->value));
    memcpy(clean.subject, note->subject, strlen(note->subject));
    uint32_t i = slot_of(book, note->kind, note->value);
    const bool none_left = i == UINT32_MAX && !has_room(book, note);
    if (full != NULL) {
        *full = none_left;
    }
    if (none_left) {
        return false;
    }
    if (i != UINT32_MAX) {
        return merge_into(book, &book->notes[i], &clean);
    }
    book->notes[book->count] = clean;
    index_add(&book->by_value, hash_of(book, clean.kind, clean.value), book->count);
    count_note(book, &clean, true);
    book->count++;
    book->version++;
    return true;
}

/* The last note takes its place. */
static void drop(struct token_book *book, uint32_t i)
{
    const struct token_note gone = book->notes[i];
    const uint32_t last = book->count - 1;
    const struct token_note moved = book->notes[last];

    count_note(book, &gone, false);
    index_drop(&book->by_value, hash_of(book, gone.kind, gone.value), i);
    if (i != last) {
        uint32_t hash = hash_of(book, moved.kind, moved.value);
        index_drop(&book->by_value, hash, last);
        index_add(&book->by_value, hash, i);
        book->notes[i] = moved;
    }
    memset(&book->notes[last], 0, sizeof book->notes[last]);
    book->count--;
    book->version++;
}

/* In whole steps, so that all nodes arrive at the same time. */
static void extend(struct token_book *book, uint32_t i, int64_t passed_ms)
{
    if (i == UINT32_MAX || !is_revocation(&book->notes[i]) ||
        book->notes[i].expires_ms > passed_ms + EXTENSION_MS) {
        return;
    }
    struct token_note longer = book->notes[i];
    longer.expires_ms +=
        ((passed_ms + EXTENSION_MS - longer.expires_ms) / EXTENSION_MS + 1) * EXTENSION_MS;
    (void)merge_into(book, &book->notes[i], &longer);
}

/* The revocations that compete with one of this kind for lasting. */
static uint32_t rivals(const struct token_book *book, enum token_note_kind kind)
{
    return kind == TOKEN_NOTE_ID ? book->count - book->made - book->settings : book->broad;
}

void token_book_extend(struct token_book *book, int64_t passed_ms)
{
    for (uint32_t i = 0; i < book->count; i++) {
        if (rivals(book, book->notes[i].kind) <= TOKEN_BOOK_LASTING_MAX) {
            extend(book, i, passed_ms);
        }
    }
}

bool token_book_wants(const struct token_book *book, const struct token_note *note,
                      int64_t passed_ms)
{
    return note->expires_ms > passed_ms ||
           (is_revocation(note) && rivals(book, note->kind) < TOKEN_BOOK_LASTING_MAX);
}

/* The revocation of this id, or of one from which the token was made; UINT32_MAX: there is none. */
static uint32_t id_revocation(const struct token_book *book, const char *id)
{
    char part[TOKEN_ID_SIZE];

    (void)fly_copy_string(part, sizeof part, id);
    for (char *end = part + strlen(part); end != NULL; end = strrchr(part, '.')) {
        end[0] = '\0';
        const uint32_t i = slot_of(book, TOKEN_NOTE_ID, part);
        if (i != UINT32_MAX && book->notes[i].revoked_ms != 0) {
            return i;
        }
    }
    return UINT32_MAX;
}

void token_book_keep(struct token_book *book, const char *id, const char *subject, const char *kid,
                     int64_t passed_ms)
{
    extend(book, id_revocation(book, id), passed_ms);
    extend(book, slot_of(book, TOKEN_NOTE_SUBJECT, subject), passed_ms);
    extend(book, slot_of(book, TOKEN_NOTE_KEY, kid), passed_ms);
}

void token_book_expire(struct token_book *book, int64_t passed_ms)
{
    for (uint32_t i = 0; i < book->count;) {
        if (book->notes[i].expires_ms <= passed_ms) {
            drop(book, i);
        } else {
            i++;
        }
    }
}

/* --- questions --- */

const struct token_note *token_book_at(const struct token_book *book, size_t i)
{
    return i < book->count ? &book->notes[i] : NULL;
}

size_t token_book_count(const struct token_book *book)
{
    return book->count;
}

size_t token_book_memberships(const struct token_book *book)
{
    return book->memberships;
}

size_t token_book_team_room(const struct token_book *book, enum token_note_kind kind)
{
    return kind == TOKEN_NOTE_TEAMS ? TOKEN_BOOK_MEMBERSHIPS_MAX - book->memberships
                                    : TOKEN_BOOK_TEAM_CHANGES_MAX - book->team_changes;
}

uint64_t token_book_digest(const struct token_book *book)
{
    return book->digest;
}

uint64_t token_book_version(const struct token_book *book)
{
    return book->version;
}

uint64_t token_book_settings_version(const struct token_book *book)
{
    return book->settings_version;
}

struct token_revocations token_book_revocations(const struct token_book *book, const char *subject,
                                                const char *kid)
{
    const struct token_note *by_subject = token_book_find(book, TOKEN_NOTE_SUBJECT, subject);
    const struct token_note *by_key = token_book_find(book, TOKEN_NOTE_KEY, kid);

    return (struct token_revocations){.subject_ms = by_subject != NULL ? by_subject->revoked_ms : 0,
                                      .key_ms = by_key != NULL ? by_key->revoked_ms : 0};
}

int64_t token_book_revoked(const struct token_book *book, const char *id, const char *subject,
                           const char *kid, int64_t issued_ms)
{
    if (book->count == book->made + book->settings) {
        return 0;
    }
    const uint32_t itself = id_revocation(book, id);
    if (itself != UINT32_MAX) {
        return book->notes[itself].revoked_ms;
    }
    const struct token_revocations known = token_book_revocations(book, subject, kid);
    /* Just after a revocation, the issuer's node may not have stored it yet. */
    if (known.subject_ms != 0 && issued_ms - TIMELINE_JUMP_MS > known.subject_ms &&
        token_mark_predates(id, known.subject_ms)) {
        return known.subject_ms;
    }
    if (issued_ms > later(known.subject_ms, known.key_ms) || token_mark_fits(id, known)) {
        return 0;
    }
    return known.subject_ms != 0 && issued_ms <= known.subject_ms ? known.subject_ms : known.key_ms;
}

bool token_book_has_removed(const struct token_book *book, const char *subject)
{
    const struct token_note *note = token_book_find(book, TOKEN_NOTE_SUBJECT, subject);

    return note != NULL && note->removed_ms > note->ended_removal_ms;
}

bool token_book_invites(const struct token_book *book, const struct token_note *note,
                        int64_t wall_ms)
{
    return note != NULL && note->kind == TOKEN_NOTE_INVITE && note->revoked_ms == 0 &&
           note->expires_ms > wall_ms &&
           token_book_revoked(book, note->value, note->subject, "", note->issued_ms) == 0;
}

bool token_book_has_token(const struct token_book *book, const char *subject)
{
    for (size_t i = 0; i < token_book_count(book); i++) {
        const struct token_note *note = token_book_at(book, i);
        if (note->kind == TOKEN_NOTE_ID && strcmp(note->subject, subject) == 0 &&
            token_book_revoked(book, note->value, "", "", INT64_MAX) == 0) {
            return true;
        }
    }
    return false;
}
