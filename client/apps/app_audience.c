#include "client/apps/app_audience.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/print.h"
#include "client/cli/summary_print.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/app_output/shape_audience.h"
#include "client/lib/output/shape_summary.h"
#include "proto/base/append.h"
#include "proto/base/json_member.h"

bool app_is_lan_only(const Fly__V1__AppStatus *status)
{
    return status != NULL && status->address != NULL && status->address->lan_only;
}

void app_put_audiences(const json_t *list)
{
    char text[SHAPE_AUDIENCE_TEXT_SIZE];
    char line[SHAPE_AUDIENCE_TEXT_SIZE + 16];

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);
        (void)snprintf(line, sizeof line, "%-8.8s  %s", fly_json_text(entry, "audience"),
                       shape_audience_text(entry, text));
        command_put_line("audience", line);
    }
}

bool app_is_private(const Fly__V1__AppStatus *status)
{
    const Fly__V1__AppRelease *release = shape_app_release(status->app);
    json_t *list = shape_audiences(status, release);
    const bool is_private = release != NULL && release->n_processes > 0 &&
                            release->processes[0]->unpublished &&
                            !shape_audiences_include(list, AUDIENCE_EVERYONE) &&
                            !shape_audiences_include(list, AUDIENCE_USERS);

    json_decref(list);
    return is_private;
}

json_t *app_say_entrances(const struct command *command, const Fly__V1__AppStatus *status,
                          const char *user, const char *verb)
{
    json_t *list = shape_audiences(status, shape_app_release(status->app));
    char text[SHAPE_AUDIENCE_TEXT_SIZE];

    for (size_t i = json_array_size(list); i-- > 0;) {
        if (strcmp(fly_json_text(json_array_get(list, i), "added_by"), user) != 0) {
            (void)json_array_remove(list, i);
        }
    }
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);
        command_say(command, "%s %s (audience %s): %s", status->app->name, verb,
                    fly_json_text(entry, "audience"), shape_audience_text(entry, text));
    }
    return list;
}

/* With the limit, the hosts' reports are left to `flyrpc audience`. */
bool app_is_exposed(const Fly__V1__AppStatus *status)
{
    return status->address != NULL && status->address->public_address[0] != '\0' &&
           !status->app->public_ports &&
           audience_of(shape_audience_stable(status)) == AUDIENCE_EVERYONE;
}

/* Whether other machines reach the route's port without a domain. */
static bool has_other_way(const Fly__V1__AppStatus *status, const Fly__V1__AppRoute *route)
{
    const Fly__V1__AppRelease *release = status->app->current;
    bool found = false;

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (route->service[0] != '\0' ? strcmp(route->service, p->name) != 0 : i > 0) {
            continue;
        }
        found = p->host_network ||
                (p->web && !p->unpublished && (route->port == 0 || route->port == p->port) &&
                 (i == 0 ? !status->address->guarded : status->app->public_ports));
        for (size_t k = 0; k < p->n_publish; k++) {
            const Fly__V1__PublishedPort *port = p->publish[k];
            found = found || (!port->udp && !port->loopback && port->target == route->port);
        }
    }
    return found;
}

/* A release may have opened such a way since the password was set. */
static void say_passwords(const struct command *command, const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; status->address != NULL && i < status->address->n_routes; i++) {
        const Fly__V1__AppRoute *route = status->address->routes[i];
        if (route->user[0] != '\0' && has_other_way(status, route)) {
            command_say(command,
                        "warning: the password of %s%s does not protect the app's other "
                        "addresses: see `flyrpc domains show %s`",
                        route->domain, route->path, route->domain);
        }
    }
}

void app_say_guard(const struct command *command, const Fly__V1__AppStatus *status)
{
    const char *name = status->app->name;
    bool has_old_keeper = false;

    if (status->address != NULL && status->address->guarded) {
        command_say(command,
                    "%s has a password, so its own names and automatic ports are closed: `flyrpc "
                    "apps set %s --public` opens them without the password",
                    name, name);
    }
    for (size_t i = 0; i < status->n_replicas; i++) {
        has_old_keeper = has_old_keeper || status->replicas[i]->ignores_guard;
    }
    if (has_old_keeper) {
        command_say(command,
                    "warning: a host port of %s needs no password until its host has restarted "
                    "the replica, whose keeper is too old",
                    name);
    }
}

void app_say_audience(const struct command *command, const Fly__V1__AppStatus *status)
{
    const char *name = status->app->name;

    say_passwords(command, status);
    app_say_guard(command, status);
    if (app_is_exposed(status)) {
        command_say(
            command,
            "warning: the automatic ports of %s accept everyone at the public address %s; "
            "an admin limits them with `flyrpc cluster audience lan`, and --public confirms them",
            name, status->address->public_address);
    } else if (status->address != NULL && status->address->public_address[0] != '\0' &&
               audience_of(shape_audience_stable(status)) == AUDIENCE_LAN) {
        command_say(command,
                    "the automatic ports of %s accept only the LAN: for everyone, add a domain, or "
                    "run `flyrpc apps set %s --public`",
                    name, name);
    }
}

static void put_result(const struct command *command, const Fly__V1__AppStatus *before,
                       const Fly__V1__App *after)
{
    json_t *summary = shape_summary_in_cluster(before->app, after, app_is_lan_only(before));
    const bool waits = after->rollout != NULL && after->rollout->becomes_public;

    summary_say(command, summary);
    if (command->json) {
        command_put_json(shape_summary_into(
            json_pack("{s:s,s:b}", "name", after->name, "public", after->public_ports), summary));
    } else {
        command_put_line("name", after->name);
        command_put_line("public", after->public_ports ? "yes"
                                   : waits             ? "once its rollout has succeeded"
                                                       : "no");
    }
    json_decref(summary);
}

int app_set_public(struct command *command, const char *name, Fly__V1__AppPublic wanted)
{
    Fly__V1__ChangeAppRequest request = FLY__V1__CHANGE_APP_REQUEST__INIT;
    struct rpc_reply reply = {0};
    struct app_view view = {0};
    int code = app_get(command, "", name, &view);

    if (code == EXIT_DONE && !app_has_release(view.app)) {
        code = app_fail_missing(command, name);
    }
    if (code == EXIT_DONE) {
        request.name = view.app->name;
        request.owner = view.app->owner;
        request.change = FLY__V1__APP_CHANGE__APP_CHANGE_PUBLIC;
        request.any_revision = true;
        request.public_ports = wanted;
        code = app_send_change(command, &request, &reply);
    }
    if (code == EXIT_DONE) {
        put_result(command, view.status, ((const Fly__V1__ChangeAppReply *)reply.message)->app);
    }
    rpc_reply_fini(&reply);
    app_view_fini(&view);
    return code;
}

void app_say_restored_entrances(const struct command *command, const Fly__V1__AppStatus *status)
{
    json_t *list = shape_audiences(status, shape_app_release(status->app));
    char text[SHAPE_AUDIENCE_TEXT_SIZE];
    char line[2 * SHAPE_AUDIENCE_TEXT_SIZE];
    char audience[32];

    while (json_array_size(list) > 0) {
        size_t used = 0;
        (void)snprintf(audience, sizeof audience, "%s",
                       fly_json_text(json_array_get(list, 0), "audience"));
        for (size_t i = 0; i < json_array_size(list) && used + 2 < sizeof text;) {
            const json_t *entry = json_array_get(list, i);
            if (used > 0 && strcmp(fly_json_text(entry, "audience"), audience) != 0) {
                i++;
                continue;
            }
            fly_text_append(line, sizeof line, &used, "%s%s", used > 0 ? "; " : "",
                            shape_audience_text(entry, text));
            (void)json_array_remove(list, i);
        }
        command_say(command, "%s is connected again (%s): %s", status->app->name, audience, line);
    }
    json_decref(list);
}
