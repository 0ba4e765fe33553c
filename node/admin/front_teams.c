#include "node/admin/front_teams.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/auth/auth.h"
#include "node/server/pool.h"
#include "node/server/version_gate.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/model/word_list.h"

_Static_assert((int)FLY_TEAMS_SIZE <= (int)TOKEN_SETTING_MAX, "a user's teams fit a note");

#define HISTORY_MS (INT64_C(90) * 24 * 3600 * 1000)

/* `note` may be NULL. A list that makes no sense is no membership. */
static char *read_note(const struct token_note *note, char out[static FLY_TEAMS_SIZE])
{
    const size_t size =
        note != NULL && note->setting_size < FLY_TEAMS_SIZE ? note->setting_size : 0;

    if (size > 0) {
        memcpy(out, note->setting, size);
    }
    out[size] = '\0';
    out[strchr(out, TEAMS_ALL[0]) != NULL ? 0 : size] = '\0';
    return out;
}

static const struct token_note *find_note(const struct front *f, const char *user)
{
    const struct token_book *book = f->config.gate.book;

    return token_book_memberships(book) > 0 ? token_book_find(book, TOKEN_NOTE_TEAMS, user) : NULL;
}

char *front_teams_of(const struct front *f, const char *user, char out[static FLY_TEAMS_SIZE])
{
    const struct token_note *note = find_note(f, user);

    /* A removal may have been interrupted before it has emptied the note. */
    return read_note(
        note != NULL && !token_book_has_removed(f->config.gate.book, user) ? note : NULL, out);
}

void front_teams_of_launch(const struct front *f, const struct gate_peer *caller,
                           const Fly__V1__LaunchRequest *q, char out[static FLY_TEAMS_SIZE])
{
    const bool is_admin = (caller->scopes & TOKEN_SCOPE_ADMIN) != 0;

    if (is_admin && q->n_candidates > 0) {
        (void)fly_copy_string(out, FLY_TEAMS_SIZE, TEAMS_ALL);
    } else {
        (void)front_teams_of(f, is_admin && q->owner[0] != '\0' ? q->owner : caller->subject, out);
    }
}

/* --- Teams --- */

struct census {
    struct pool *pool;
    Fly__V1__Team **teams; /* one for each team of each set of labels */
    size_t count;
    size_t room;
};

static void count_set(void *user, const char *labels, uint32_t machines)
{
    struct census *c = user;
    char teams[FLY_TEAMS_SIZE];
    char name[WORD_LIST_WORD_SIZE];

    for (const char *at = teams_of_labels(labels, teams);
         teams[0] != '\0' && word_list_next(&at, name);) {
        if (c->count == c->room) {
            c->room = 2 * c->room + TEAMS_MAX;
            c->teams = (Fly__V1__Team **)reallocarray((void *)c->teams, c->room, sizeof(void *));
            FLY_CHECK(c->teams != NULL);
        }
        Fly__V1__Team *team = pool_message(c->pool, &fly__v1__team__descriptor);
        team->name = pool_text(c->pool, name);
        team->machines = machines;
        c->teams[c->count++] = team;
    }
}

static int compare_teams(const void *a, const void *b)
{
    return strcmp((*(Fly__V1__Team *const *)a)->name, (*(Fly__V1__Team *const *)b)->name);
}

/* The caller frees `reply->teams`. */
static void list_teams(const struct front *f, struct pool *pool, Fly__V1__TeamsReply *reply)
{
    struct census c = {.pool = pool};

    catalog_visit_labels(f->config.catalog, count_set, &c);
    if (c.count > 0) {
        qsort((void *)c.teams, c.count, sizeof(void *), compare_teams);
    }
    reply->teams = c.teams;
    for (size_t i = 0; i < c.count; i++) {
        Fly__V1__Team *last = reply->n_teams > 0 ? c.teams[reply->n_teams - 1] : NULL;
        if (last != NULL && strcmp(last->name, c.teams[i]->name) == 0) {
            last->machines += c.teams[i]->machines;
        } else {
            c.teams[reply->n_teams++] = c.teams[i];
        }
    }
}

static int compare_memberships(const void *a, const void *b)
{
    return strcmp((*(Fly__V1__Membership *const *)a)->user,
                  (*(Fly__V1__Membership *const *)b)->user);
}

/* The setting is "+USER TEAM" or "-USER TEAM". NULL: it makes no sense. */
static Fly__V1__TeamChange *read_change(const struct token_note *note, struct pool *pool)
{
    char *text =
        memcpy(pool_take(pool, note->setting_size + 2, 1), note->setting, note->setting_size);
    char *gap = strchr(text + 1, ' ');
    Fly__V1__TeamChange *change = pool_message(pool, &fly__v1__team_change__descriptor);

    if (gap == NULL) {
        return NULL;
    }
    *gap = '\0';
    change->time_ms = note->set_ms;
    change->by = pool_text(pool, note->subject);
    change->removed = text[0] == '-';
    change->user = text + 1;
    change->team = gap + 1;
    return change;
}

static int compare_changes(const void *a, const void *b)
{
    const Fly__V1__TeamChange *x = *(Fly__V1__TeamChange *const *)a;
    const Fly__V1__TeamChange *y = *(Fly__V1__TeamChange *const *)b;

    return x->time_ms != y->time_ms ? (x->time_ms < y->time_ms ? 1 : -1) : strcmp(x->user, y->user);
}

/* `only` is a user, or NULL for all. */
static void list_changes(const struct token_book *book, const char *only, struct pool *pool,
                         Fly__V1__TeamsReply *reply)
{
    reply->changes =
        (Fly__V1__TeamChange **)pool_take(pool, TOKEN_BOOK_TEAM_CHANGES_MAX, sizeof(void *));
    for (size_t i = 0; i < token_book_count(book); i++) {
        const struct token_note *note = token_book_at(book, i);
        Fly__V1__TeamChange *change =
            note->kind == TOKEN_NOTE_TEAM_CHANGE ? read_change(note, pool) : NULL;
        if (change != NULL && (only == NULL || strcmp(change->user, only) == 0)) {
            reply->changes[reply->n_changes++] = change;
        }
    }
    qsort((void *)reply->changes, reply->n_changes, sizeof(void *), compare_changes);
}

void front_teams(struct front *f, const struct front_request *in)
{
    const struct token_book *book = f->config.gate.book;
    const bool is_admin = (in->user->scopes & TOKEN_SCOPE_ADMIN) != 0;
    Fly__V1__TeamsReply reply = FLY__V1__TEAMS_REPLY__INIT;
    Fly__V1__Membership *all[TOKEN_BOOK_MEMBERSHIPS_MAX];
    char teams[FLY_TEAMS_SIZE];
    struct pool pool = {0};

    for (size_t i = 0; i < token_book_count(book); i++) {
        const struct token_note *note = token_book_at(book, i);
        if (note->kind == TOKEN_NOTE_TEAMS &&
            (is_admin || strcmp(note->value, in->user->subject) == 0)) {
            Fly__V1__Membership *m = pool_message(&pool, &fly__v1__membership__descriptor);
            m->user = pool_text(&pool, note->value);
            m->teams = pool_text(&pool, read_note(note, teams));
            m->changed_at_ms = note->set_ms;
            m->changed_by = pool_text(&pool, note->subject);
            all[reply.n_memberships++] = m;
        }
    }
    qsort((void *)all, reply.n_memberships, sizeof(void *), compare_memberships);
    reply.memberships = all;
    list_teams(f, &pool, &reply);
    if (((const Fly__V1__TeamsRequest *)in->message)->with_changes) {
        list_changes(book, is_admin ? NULL : in->user->subject, &pool, &reply);
    }
    rpc_call_reply(in->call, &reply.base);
    free((void *)reply.teams);
    pool_free(&pool);
}

/* --- ChangeTeam --- */

struct change {
    struct token_note *notes;
    size_t count;
    size_t new_users;
    struct refusal refusal;
};

__attribute__((format(printf, 4, 5))) static bool refuse(struct change *c, enum fly_status status,
                                                         const char *hint, const char *format, ...)
{
    char text[REFUSAL_TEXT_SIZE];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    refusal_set(&c->refusal, status,
                status == FLY_NOT_FOUND          ? FLY__V1__REASON__REASON_NOT_FOUND
                : status == FLY_INVALID_ARGUMENT ? FLY__V1__REASON__REASON_INVALID_SPEC
                                                 : FLY__V1__REASON__REASON_NONE,
                false, hint, "%s", text);
    return false;
}

static void add_note(const struct front *f, struct change *c, const char *user, const char *teams,
                     const char *by, int64_t set_ms)
{
    const struct token_note *before = find_note(f, user);
    struct token_note *note = &c->notes[c->count++];

    *note = (struct token_note){.kind = TOKEN_NOTE_TEAMS,
                                .expires_ms = INT64_MAX,
                                .set_ms = set_ms,
                                .setting_size = (uint8_t)strlen(teams)};
    memcpy(note->setting, teams, note->setting_size);
    (void)fly_copy_string(note->value, sizeof note->value, user);
    (void)fly_copy_string(note->subject, sizeof note->subject, by);
    if (before != NULL && before->set_ms >= set_ms) { /* by a clock that was ahead */
        note->set_ms = before->set_ms + 1;
    }
    c->new_users += before == NULL;
}

/* The notes keep their times, so that a later change wins even if this node lacks it. */
static bool plan_restore(const struct front *f, const Fly__V1__ChangeTeamRequest *q,
                         struct change *c)
{
    if (q->team[0] != '\0' || q->n_users > 0 || q->remove) {
        return refuse(c, FLY_INVALID_ARGUMENT, NULL, "`restored` excludes the other fields");
    }
    for (size_t i = 0; i < q->n_restored; i++) {
        const Fly__V1__Membership *m = q->restored[i];
        if (!fly_name_ok(m->user) || !teams_ok(m->teams) || m->changed_at_ms <= 0 ||
            m->changed_at_ms >= INT64_MAX / 4 ||
            (m->changed_by[0] != '\0' && !fly_name_ok(m->changed_by))) {
            return refuse(c, FLY_INVALID_ARGUMENT, NULL, "restored membership %zu is invalid",
                          i + 1);
        }
        if (find_note(f, m->user) == NULL &&
            !token_book_has_removed(f->config.gate.book, m->user)) {
            add_note(f, c, m->user, m->teams, m->changed_by, m->changed_at_ms);
        }
    }
    return true;
}

static bool plan_user(const struct front *f, const struct front_request *in, const char *user,
                      struct change *c)
{
    const Fly__V1__ChangeTeamRequest *q = in->message;
    char teams[FLY_TEAMS_SIZE];

    if (!fly_name_ok(user)) {
        return refuse(c, FLY_INVALID_ARGUMENT, NULL,
                      "a user's name must be 1 to 63 of a-z, 0-9 and -");
    }
    if (!q->remove && token_book_has_removed(f->config.gate.book, user)) {
        return refuse(c, FLY_FAILED_PRECONDITION, "invite the user again first",
                      "the user %s was removed", user);
    }
    const bool is_member = teams_have(read_note(find_note(f, user), teams), q->team);
    if (q->team[0] == '\0') {
        if (teams[0] != '\0') {
            add_note(f, c, user, "", in->user->subject, front_wall_ms(f, in->now));
        }
        return true;
    }
    /* A misspelt name must not look like a removal. */
    if (q->remove && !is_member) {
        return refuse(c, FLY_NOT_FOUND, "`flyrpc users team list` shows the members",
                      "%s is not a member of team %s, so nothing was changed", user, q->team);
    }
    if (q->remove) {
        teams_remove(teams, q->team);
    } else if (!teams_add(teams, q->team)) {
        return refuse(c, FLY_FAILED_PRECONDITION, NULL,
                      "%s cannot join another team: a user has at most %d, with %d characters in "
                      "total",
                      user, TEAMS_MAX, FLY_TEAMS_SIZE - 1);
    }
    if (q->remove || !is_member) {
        add_note(f, c, user, teams, in->user->subject, front_wall_ms(f, in->now));
    }
    return true;
}

static bool plan_change(const struct front *f, const struct front_request *in, struct change *c)
{
    const Fly__V1__ChangeTeamRequest *q = in->message;
    char label[1 + FLY_NAME_SIZE];

    if (!team_name_ok(q->team) && !(q->remove && q->team[0] == '\0')) {
        return refuse(c, FLY_INVALID_ARGUMENT, NULL, "a team's name must be " TEAM_NAME_FORM);
    }
    if (q->n_users == 0) {
        return refuse(c, FLY_INVALID_ARGUMENT, NULL, "name at least one user");
    }
    (void)snprintf(label, sizeof label, "%c%s", TEAM_SIGN, q->team);
    if (!q->remove && !catalog_has_label_key(f->config.catalog, label)) {
        return refuse(c, FLY_NOT_FOUND,
                      "check the name in `flyrpc users team list`, or first put it into the "
                      "column 'teams' of the machines file",
                      "no machine has the team %s", q->team);
    }
    for (size_t i = 0; i < q->n_users; i++) {
        if (!plan_user(f, in, q->users[i], c)) {
            return false;
        }
    }
    return true;
}

static bool plan(const struct front *f, const struct front_request *in, struct change *c)
{
    const Fly__V1__ChangeTeamRequest *q = in->message;
    const size_t count = q->n_users + q->n_restored;

    if (count <= TOKEN_BOOK_MEMBERSHIPS_MAX) {
        c->notes = calloc(2 * count + 1, sizeof *c->notes);
        FLY_CHECK(c->notes != NULL);
        if (!(q->n_restored > 0 ? plan_restore(f, q, c) : plan_change(f, in, c))) {
            return false;
        }
    }
    return (count <= TOKEN_BOOK_MEMBERSHIPS_MAX &&
            c->new_users <= token_book_team_room(f->config.gate.book, TOKEN_NOTE_TEAMS)) ||
           refuse(c, FLY_FAILED_PRECONDITION, NULL, "at most %d users can have teams",
                  TOKEN_BOOK_MEMBERSHIPS_MAX);
}

/* A full history must not keep anybody in a team, so it only lacks the change then. */
static void add_history(struct front *f, const Fly__V1__ChangeTeamRequest *q, struct change *c)
{
    const size_t room = token_book_team_room(f->config.gate.book, TOKEN_NOTE_TEAM_CHANGE);
    const size_t count = q->n_restored > 0 ? 0 : c->count < room ? c->count : room;

    for (size_t i = 0; i < count; i++) {
        struct token_note *note = &c->notes[c->count++];
        *note = c->notes[i];
        note->kind = TOKEN_NOTE_TEAM_CHANGE;
        note->expires_ms = note->set_ms + HISTORY_MS;
        note->setting_size =
            (uint8_t)snprintf((char *)note->setting, sizeof note->setting, "%c%.63s %.63s",
                              q->remove ? '-' : '+', c->notes[i].value, q->team);
        (void)snprintf(note->value, sizeof note->value, "%016" PRIx64, fly_rng_next(&f->rng));
    }
}

void front_change_team(struct front *f, const struct front_request *in)
{
    const struct gate_peer by = *in->user;
    struct change c = {.count = 0};
    char teams[FLY_TEAMS_SIZE];

    if (!front_requires(f, in->call, CHANGE_TEAMS)) {
        return;
    }
    if (!plan(f, in, &c)) {
        refusal_turn_away(in->call, &c.refusal);
        free(c.notes);
        return;
    }
    const size_t changed = c.count;

    add_history(f, in->message, &c);
    if (front_tokens_notes(f, in->call, c.notes, c.count, in->now)) {
        for (size_t i = 0; i < changed; i++) {
            fly_log_info("teams.set", F_STR("of", c.notes[i].value),
                         F_STR("teams", read_note(&c.notes[i], teams)), F_STR("by", by.subject));
        }
    }
    free(c.notes);
}
