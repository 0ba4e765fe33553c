/*
 * databases - repeats a destroy or a change of collaborators for the app's own databases, and names
 * the databases that stay as they are. The databases come after their app, which may write to them
 * until it has stopped.
 */
#include "proto/model/app/databases.h"
#include "client/lib/change/parts.h"
#include "client/lib/output/shape.h"

static bool destroys(const struct app_change *c)
{
    return c->request->change == APP_CHANGE(DESTROY);
}

static bool is_own(const struct app_change *c)
{
    return c->database_index < c->app.known.database_count;
}

/* The database at `database_index`; NULL: none is left. */
static char *current_name(const struct app_change *c)
{
    const struct app_change_target *app = &c->app.known;

    if (app->accepted == NULL ||
        (!destroys(c) && c->request->change != APP_CHANGE(COLLABORATORS))) {
        return NULL;
    }
    if (is_own(c)) {
        return app->databases[c->database_index];
    }
    const size_t index = c->database_index - app->database_count;
    return index < app->before->n_shared_databases ? app->before->shared_databases[index] : NULL;
}

static void say_unchanged(struct app_change *c, const char *name)
{
    if (!destroys(c)) {
        change_say(c, NOTICE_LEVEL(NOTE), "database_access", name,
                   "the collaborators of the database %s were not changed", name);
    } else if (is_own(c)) {
        change_say(c, NOTICE_LEVEL(NOTE), "database_stays", name,
                   "the database %s was not destroyed%s", name,
                   c->app.known.before->app->protection != NULL ? ", and loses the app's protection"
                                                                : "");
    } else {
        change_say(c, NOTICE_LEVEL(NOTE), "database_stays", name,
                   "another app also uses the database %s, so it stays", name);
    }
}

/* Once the app is gone, nothing else names its databases, so this also runs after a failure. */
void change_finish(struct app_change *c)
{
    /* the outcome tells of a database whose change may have been sent */
    c->database_index += c->at == &c->database && (c->database.known.accepted != NULL ||
                                                   c->result.outcome == APP_OUTCOME_SEND_FAILED);
    for (const char *name; (name = current_name(c)) != NULL; c->database_index++) {
        say_unchanged(c, name);
    }
    change_yield(c, APP_STEP_END, NULL);
}

static change_stage next_database;

static void compare_access(struct app_change *c)
{
    const Fly__V1__AppStatus *status = change_got(c);

    if (status == NULL) {
        say_unchanged(c, c->call.get.name);
    } else if (is_own(c)) {
        change_say_access(c, status->app, "", ": --with-databases includes it");
    } else {
        change_say_access(c, status->app, ": another app also uses it",
                          ", so it needs its own command");
    }
    c->database_index++;
    change_go(c, next_database);
}

/* A pending app, a VM or another user's app does not make a database shared, but needs it. */
static void advise_on_database(struct app_change *c)
{
    const Fly__V1__AppStatus *status = change_got(c);
    const char *name = c->call.get.name;
    const char *user = status != NULL ? databases_other_user(status, c->app.name) : NULL;

    say_unchanged(c, name);
    if (user != NULL) {
        change_advise(c, ": %s uses it", user);
    } else if (status != NULL) {
        change_advise(c, ": flyrpc apps destroy %s", name);
    }
    c->database_index++;
    change_go(c, next_database);
}

static void next_database(struct app_change *c)
{
    char *name = current_name(c);

    if (name != NULL && is_own(c) && c->options.with_databases) {
        c->at = &c->database;
        c->database.name = name;
        c->database.owner = c->app.owner;
        change_enter(c, PHASE_READ);
    } else if (name != NULL && !destroys(c)) {
        change_get(c, name, CHANGE_LOOK_MS, compare_access);
    } else if (name != NULL && is_own(c)) {
        change_get(c, name, CHANGE_LOOK_MS, advise_on_database);
    } else {
        change_end(c, APP_OUTCOME_DONE);
    }
}

void change_target_done(struct app_change *c)
{
    struct change_target *database = &c->database;

    if (database->known.accepted != NULL) {
        change_say(c, NOTICE_LEVEL(INFO), "database_changed", database->name,
                   "%s the database %s too",
                   destroys(c) ? "destroyed" : "changed the collaborators of", database->name);
        (void)json_array_append_new(c->result.databases,
                                    json_pack("{s:o,s:O?}", "name", shape_text(database->name),
                                              "trash_id", database->known.trash_id));
    }
    c->database_index += c->at == database;
    change_target_fini(database);
    c->at = &c->app;
    change_go(c, next_database);
}
