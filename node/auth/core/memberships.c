#include "node/auth/core/memberships.h"

#include <stdio.h>
#include <string.h>

#include <sodium.h>

#include "proto/base/id.h"

_Static_assert(2 * TOKEN_GROUP_LENGTH < TOKEN_ID_SIZE && 2 * FLY_NAME_SIZE < TOKEN_SETTING_MAX,
               "a pair fits a note");

static void put_hash(const char *name, char out[static TOKEN_GROUP_LENGTH + 1])
{
    uint8_t hash[TOKEN_GROUP_LENGTH / 2];

    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)name, strlen(name), NULL, 0);
    fly_hex_encode(hash, sizeof hash, out);
}

/* The two names themselves are too long for a note's value. */
static const char *value_of(const char *user, const char *team, char out[static TOKEN_ID_SIZE])
{
    put_hash(user, out);
    put_hash(team, out + TOKEN_GROUP_LENGTH);
    return out;
}

/* The user's last removal that an invite has ended; 0: there is none. */
static int64_t former_user_until_ms(const struct token_book *book, const char *user)
{
    const struct token_note *note = token_book_find(book, TOKEN_NOTE_SUBJECT, user);

    return note != NULL ? note->ended_removal_ms : 0;
}

bool membership_is_of_former_user(const struct token_book *book, const char *user, int64_t set_ms)
{
    return set_ms <= former_user_until_ms(book, user);
}

struct token_note membership_note(const struct token_book *book, const char *user, const char *team,
                                  bool has_left, const char *by, int64_t wall_ms)
{
    struct token_note note = {.kind = TOKEN_NOTE_TEAMS, .expires_ms = INT64_MAX};
    const struct token_note *before =
        token_book_find(book, note.kind, value_of(user, team, note.value));

    note.set_ms = before != NULL && before->set_ms >= wall_ms ? before->set_ms + 1 : wall_ms;
    if (membership_is_of_former_user(book, user, note.set_ms)) {
        note.set_ms = former_user_until_ms(book, user) + 1;
    }
    /* Of two notes of one moment the greater setting wins, which is the one with a minus. */
    note.setting_size = (uint8_t)snprintf((char *)note.setting, sizeof note.setting,
                                          "%c%.63s %.63s", has_left ? '-' : '+', user, team);
    (void)fly_copy_string(note.subject, sizeof note.subject, by);
    return note;
}

bool membership_read(const struct token_note *note, struct membership *out)
{
    char text[TOKEN_SETTING_MAX + 2] = "";

    memcpy(text, note->setting, note->setting_size);
    char *gap = strchr(text + 1, ' ');
    if (gap == NULL) {
        return false;
    }
    *gap = '\0';
    out->has_left = text[0] != '+';
    return fly_copy_string(out->user, sizeof out->user, text + 1) &&
           fly_copy_string(out->team, sizeof out->team, gap + 1) && team_name_ok(out->team);
}

bool membership_is_known(const struct token_book *book, const char *user, const char *team)
{
    char value[TOKEN_ID_SIZE];

    return token_book_find(book, TOKEN_NOTE_TEAMS, value_of(user, team, value)) != NULL;
}

char *memberships_of(const struct token_book *book, const char *user,
                     char out[static FLY_TEAMS_SIZE])
{
    char group[TOKEN_GROUP_LENGTH + 1];
    struct membership m;

    out[0] = '\0';
    if (token_book_memberships(book) == 0) {
        return out;
    }
    put_hash(user, group);
    struct index_cursor at = token_book_search_group(book, group);
    for (const struct token_note *note; (note = token_book_next(book, &at)) != NULL;) {
        if (note->kind == TOKEN_NOTE_TEAMS && membership_read(note, &m) && !m.has_left &&
            strcmp(m.user, user) == 0 && !membership_is_of_former_user(book, user, note->set_ms)) {
            (void)teams_add(out, m.team);
        }
    }
    return out;
}
