#include "node/admin/front_teams.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/auth/auth.h"
#include "node/auth/core/memberships.h"
#include "node/server/pool.h"
#include "node/server/version_gate.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/base/log.h"
#include "proto/model/word_list.h"

#define HISTORY_MS (INT64_C(90) * 24 * 3600 * 1000)

char *front_teams_of(const struct front *f, const char *user, char out[static FLY_TEAMS_SIZE])
{
    /* A removal may have been interrupted before it has ended the memberships. */
    if (memberships_of(f->config.gate.book, user, out)[0] != '\0' &&
        token_book_has_removed(f->config.gate.book, user)) {
        out[0] = '\0';
    }
    return out;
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
    const Fly__V1__TeamChange *x = *(Fly__V1__TeamChange *const *)a;
    const Fly__V1__TeamChange *y = *(Fly__V1__TeamChange *const *)b;
    const int by_user = strcmp(x->user, y->user);

    return by_user != 0 ? by_user : strcmp(x->team, y->team);
}

static int compare_changes(const void *a, const void *b)
{
    const int64_t x = (*(Fly__V1__TeamChange *const *)a)->time_ms;
    const int64_t y = (*(Fly__V1__TeamChange *const *)b)->time_ms;

    return x != y ? (x < y ? 1 : -1) : compare_memberships(a, b);
}

/* The notes of one kind. `only` is a user, or NULL for all. */
static Fly__V1__TeamChange **list_notes(const struct token_book *book, enum token_note_kind kind,
                                        const char *only, struct pool *pool, size_t *count)
{
    Fly__V1__TeamChange **all =
        (Fly__V1__TeamChange **)pool_take(pool, token_book_count(book) + 1, sizeof(void *));
    struct membership m;

    for (size_t i = 0; i < token_book_count(book); i++) {
        const struct token_note *note = token_book_at(book, i);
        if (note->kind == kind && membership_read(note, &m) &&
            (only == NULL || strcmp(m.user, only) == 0)) {
            Fly__V1__TeamChange *change = pool_message(pool, &fly__v1__team_change__descriptor);
            change->time_ms = note->set_ms;
            change->by = pool_text(pool, note->subject);
            change->removed =
                m.has_left || (kind == TOKEN_NOTE_TEAMS &&
                               membership_is_of_former_user(book, m.user, note->set_ms));
            change->user = pool_text(pool, m.user);
            change->team = pool_text(pool, m.team);
            all[(*count)++] = change;
        }
    }
    qsort((void *)all, *count, sizeof(void *),
          kind == TOKEN_NOTE_TEAMS ? compare_memberships : compare_changes);
    return all;
}

void front_teams(struct front *f, const struct front_request *in)
{
    const struct token_book *book = f->config.gate.book;
    const char *only = (in->user->scopes & TOKEN_SCOPE_ADMIN) != 0 ? NULL : in->user->subject;
    Fly__V1__TeamsReply reply = FLY__V1__TEAMS_REPLY__INIT;
    struct pool pool = {0};

    reply.memberships = list_notes(book, TOKEN_NOTE_TEAMS, only, &pool, &reply.n_memberships);
    list_teams(f, &pool, &reply);
    if (((const Fly__V1__TeamsRequest *)in->message)->with_changes) {
        reply.changes = list_notes(book, TOKEN_NOTE_TEAM_CHANGE, only, &pool, &reply.n_changes);
    }
    rpc_call_reply(in->call, &reply.base);
    free((void *)reply.teams);
    pool_free(&pool);
}

/* --- ChangeTeam --- */

struct change {
    struct token_note *notes;
    size_t count;
    size_t new_pairs;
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

static void append(struct change *c, struct token_note note)
{
    c->notes = reallocarray(c->notes, c->count + 1, sizeof note);
    FLY_CHECK(c->notes != NULL);
    c->notes[c->count++] = note;
}

/* The notes keep their times, so that a later change wins even if this node lacks it. */
static bool plan_restore(const struct front *f, const Fly__V1__ChangeTeamRequest *q,
                         struct change *c)
{
    const struct token_book *book = f->config.gate.book;

    if (q->team[0] != '\0' || q->n_users > 0 || q->remove) {
        return refuse(c, FLY_INVALID_ARGUMENT, NULL, "`restored` excludes the other fields");
    }
    for (size_t i = 0; i < q->n_restored; i++) {
        const Fly__V1__TeamChange *m = q->restored[i];
        if (!fly_name_ok(m->user) || !team_name_ok(m->team) || m->time_ms <= 0 ||
            m->time_ms >= INT64_MAX / 4 || (m->by[0] != '\0' && !fly_name_ok(m->by))) {
            return refuse(c, FLY_INVALID_ARGUMENT, NULL, "restored membership %zu is invalid",
                          i + 1);
        }
        if (!membership_is_known(book, m->user, m->team) &&
            !token_book_has_removed(book, m->user) &&
            !membership_is_of_former_user(book, m->user, m->time_ms)) {
            append(c, membership_note(book, m->user, m->team, m->removed, m->by, m->time_ms));
            c->new_pairs++;
        }
    }
    return true;
}

static void plan_pair(const struct front *f, const struct front_request *in, const char *user,
                      const char *team, struct change *c)
{
    const bool removes = ((const Fly__V1__ChangeTeamRequest *)in->message)->remove;

    append(c, membership_note(f->config.gate.book, user, team, removes, in->user->subject,
                              front_wall_ms(f, in->now)));
    c->new_pairs += !membership_is_known(f->config.gate.book, user, team);
}

static bool plan_user(const struct front *f, const struct front_request *in, const char *user,
                      struct change *c)
{
    const Fly__V1__ChangeTeamRequest *q = in->message;
    char teams[FLY_TEAMS_SIZE];
    char team[WORD_LIST_WORD_SIZE];

    if (!fly_name_ok(user)) {
        return refuse(c, FLY_INVALID_ARGUMENT, NULL,
                      "a user's name must be 1 to 63 of a-z, 0-9 and -");
    }
    if (!q->remove && token_book_has_removed(f->config.gate.book, user)) {
        return refuse(c, FLY_FAILED_PRECONDITION, "invite the user again first",
                      "the user %s was removed", user);
    }
    const bool is_member = teams_have(memberships_of(f->config.gate.book, user, teams), q->team);
    if (q->team[0] == '\0') {
        for (const char *at = teams; teams[0] != '\0' && word_list_next(&at, team);) {
            plan_pair(f, in, user, team, c);
        }
        return true;
    }
    /* A misspelt name must not look like a removal. */
    if (q->remove && !is_member) {
        return refuse(c, FLY_NOT_FOUND, "`flyrpc users team list` shows the members",
                      "%s is not a member of team %s, so nothing was changed", user, q->team);
    }
    if (!q->remove && !teams_add(teams, q->team)) {
        return refuse(c, FLY_FAILED_PRECONDITION, NULL,
                      "%s cannot join another team: a user has at most %d, with %d characters in "
                      "total",
                      user, TEAMS_MAX, FLY_TEAMS_SIZE - 1);
    }
    if (q->remove || !is_member) {
        plan_pair(f, in, user, q->team, c);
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

    if (count <= TOKEN_BOOK_MEMBERSHIPS_MAX &&
        !(q->n_restored > 0 ? plan_restore(f, q, c) : plan_change(f, in, c))) {
        return false;
    }
    return (count <= TOKEN_BOOK_MEMBERSHIPS_MAX &&
            c->new_pairs <= token_book_team_room(f->config.gate.book, TOKEN_NOTE_TEAMS)) ||
           refuse(c, FLY_FAILED_PRECONDITION, NULL,
                  "a cluster has at most %d memberships, including former ones",
                  TOKEN_BOOK_MEMBERSHIPS_MAX);
}

/* A full history must not keep anybody in a team, so it only lacks the change then. */
static void add_history(struct front *f, const Fly__V1__ChangeTeamRequest *q, struct change *c)
{
    const size_t room = token_book_team_room(f->config.gate.book, TOKEN_NOTE_TEAM_CHANGE);
    const size_t count = q->n_restored > 0 ? 0 : c->count < room ? c->count : room;

    for (size_t i = 0; i < count; i++) {
        struct token_note note = c->notes[i];
        note.kind = TOKEN_NOTE_TEAM_CHANGE;
        note.expires_ms = note.set_ms + HISTORY_MS;
        (void)snprintf(note.value, sizeof note.value, "%016" PRIx64, fly_rng_next(&f->rng));
        append(c, note);
    }
}

void front_change_team(struct front *f, const struct front_request *in)
{
    const struct gate_peer by = *in->user;
    struct change c = {.count = 0};
    struct membership m;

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
        for (size_t i = 0; i < changed && membership_read(&c.notes[i], &m); i++) {
            fly_log_info("teams.set", F_STR("of", m.user), F_STR("team", m.team),
                         F_STR("change", m.has_left ? "left" : "joined"), F_STR("by", by.subject));
        }
    }
    free(c.notes);
}
