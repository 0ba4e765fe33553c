/*
 * sharing - tells what a change of collaborators means beyond the app's record. A new collaborator
 * also reaches the app's neighbors, and the entrances that a removed one has added stay open.
 */
#include <string.h>

#include "client/lib/app_output/shape_app.h"
#include "client/lib/app_output/shape_audience.h"
#include "client/lib/change/parts.h"
#include "client/lib/output/unknown_users.h"
#include "proto/base/json_member.h"

static bool collaborates(const Fly__V1__App *app, const char *user)
{
    for (size_t i = 0; i < app->n_collaborators; i++) {
        if (strcmp(app->collaborators[i], user) == 0) {
            return true;
        }
    }
    return false;
}

void change_say_access(struct app_change *c, const Fly__V1__App *database, const char *reason,
                       const char *advice)
{
    const Fly__V1__ChangeAppRequest *q = c->request;

    for (size_t i = 0; i < q->n_add + q->n_remove; i++) {
        const bool adds = i < q->n_add;
        const char *user = adds ? q->add[i] : q->remove[i - q->n_add];
        if (collaborates(database, user) != adds) {
            change_say(c, NOTICE_LEVEL(NOTE), "database_access", database->name,
                       "%s %s a collaborator of the database %s%s", user,
                       adds ? "is not" : "is still", database->name, reason);
            change_advise(c, "%s", advice);
        }
    }
}

static void report_removal(struct app_change *c, const char *user)
{
    const Fly__V1__AppStatus *status = c->at->known.before;
    json_t *entrances = shape_audiences(status, shape_app_release(status->app));
    char text[SHAPE_AUDIENCE_TEXT_SIZE];

    for (size_t i = 0; i < json_array_size(entrances); i++) {
        json_t *entrance = json_array_get(entrances, i);
        if (strcmp(fly_json_text(entrance, "added_by"), user) == 0) {
            change_say(c, NOTICE_LEVEL(NOTE), "entrance_stays", c->at->name,
                       "%s keeps this entrance (audience %s): %s", c->at->name,
                       fly_json_text(entrance, "audience"), shape_audience_text(entrance, text));
            (void)json_array_append(c->result.entrances, entrance);
        }
    }
    json_decref(entrances);
    if (c->at == &c->app && !collaborates(status->app, user)) {
        change_say(c, NOTICE_LEVEL(NOTE), "not_a_collaborator", user,
                   "%s was not a collaborator of %s", user, c->at->name);
    }
}

static void report_additions(struct app_change *c)
{
    const struct change_target *t = c->at;
    const Fly__V1__AppAddress *address = t->known.before->address;

    for (size_t i = 0; address != NULL && i < address->n_neighbors; i++) {
        const Fly__V1__AppNeighbor *n = address->neighbors[i];
        if (n->outbound) {
            change_say(c, NOTICE_LEVEL(NOTE), "reaches_neighbor", n->name,
                       "through a %s, the collaborators of %s also reach %s",
                       n->network[0] != '\0' ? "shared network" : "link", t->name, n->name);
        }
    }
    if (t->known.after == NULL) {
        change_say(c, NOTICE_LEVEL(WARNING), "users_unchecked", t->name,
                   "cannot check whether the users exist: %s", c->failure.message);
        return;
    }
    c->result.unknown_users =
        unknown_users_among(t->known.after, c->request->add, c->request->n_add);
    for (size_t i = 0; i < json_array_size(c->result.unknown_users); i++) {
        const char *user = json_string_value(json_array_get(c->result.unknown_users, i));
        change_say(c, NOTICE_LEVEL(WARNING), "unknown_user", user, UNKNOWN_USER_WARNING, user);
    }
}

void change_after_sharing(struct app_change *c)
{
    for (size_t i = 0; i < c->request->n_remove; i++) {
        report_removal(c, c->request->remove[i]);
    }
    if (c->at == &c->app && c->request->n_add > 0) {
        report_additions(c);
    }
    change_enter(c, PHASE_TARGET_DONE);
}
