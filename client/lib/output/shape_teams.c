#include "client/lib/output/shape_teams.h"

#include "client/lib/output/shape.h"

/* NULL: the name is no text. */
static json_t *team_of(json_t *by_name, const char *name, uint32_t machines)
{
    if (json_object_get(by_name, name) == NULL) {
        (void)json_object_set_new(by_name, name,
                                  json_pack("{s:o,s:I,s:[]}", "name", shape_text(name), "machines",
                                            (json_int_t)machines, "members"));
    }
    return json_object_get(by_name, name);
}

json_t *shape_teams(const ProtobufCMessage *reply)
{
    const Fly__V1__TeamsReply *all = (const Fly__V1__TeamsReply *)reply;
    json_t *by_name = json_object();
    json_t *teams = json_array();

    for (size_t i = 0; i < all->n_teams; i++) {
        (void)team_of(by_name, all->teams[i]->name, all->teams[i]->machines);
    }
    for (size_t i = 0; i < all->n_memberships; i++) {
        const Fly__V1__TeamChange *m = all->memberships[i];
        if (!m->removed) {
            (void)json_array_append_new(json_object_get(team_of(by_name, m->team, 0), "members"),
                                        shape_text(m->user));
        }
    }
    for (void *at = json_object_iter(by_name); at != NULL;
         at = json_object_iter_next(by_name, at)) {
        (void)json_array_append(teams, json_object_iter_value(at));
    }
    json_decref(by_name);
    return json_pack("{s:o}", "teams", teams);
}

const char *team_change_type(const Fly__V1__TeamChange *change)
{
    return change->removed ? "team_left" : "team_joined";
}

json_t *shape_team_change(const Fly__V1__TeamChange *change)
{
    return json_pack("{s:s,s:o,s:o,s:o,s:o}", "type", team_change_type(change), "time",
                     shape_time_or_null(change->time_ms), "by", shape_text(change->by), "owner",
                     shape_text(change->user), "team", shape_text(change->team));
}

json_t *shape_team_changes(const ProtobufCMessage *reply)
{
    const Fly__V1__TeamsReply *all = (const Fly__V1__TeamsReply *)reply;
    json_t *changes = json_array();

    for (size_t i = 0; i < all->n_changes; i++) {
        (void)json_array_append_new(changes, shape_team_change(all->changes[i]));
    }
    return json_pack("{s:o}", "changes", changes);
}
