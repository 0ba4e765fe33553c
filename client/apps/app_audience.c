#include "client/apps/app_audience.h"

#include <stdio.h>
#include <string.h>

#include "client/cli/cluster_version.h"
#include "client/cli/print.h"
#include "client/cli/summary_print.h"
#include "client/lib/output/shape_audience.h"
#include "client/lib/output/shape_summary.h"
#include "proto/model/software.h"

bool app_is_lan_only(const Fly__V1__AppStatus *status)
{
    return status != NULL && status->address != NULL && status->address->lan_only;
}

static const char *member(const json_t *entry, const char *key)
{
    const char *text = json_string_value(json_object_get(entry, key));

    return text != NULL ? text : "";
}

void app_put_audiences(const json_t *list)
{
    char line[RPC_TEXT_SIZE];
    char kind[32];

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);
        const char *address = member(entry, "address");
        const char *process = member(entry, "process");
        (void)snprintf(kind, sizeof kind, "%s", member(entry, "kind"));
        for (char *at = strchr(kind, '_'); at != NULL; at = strchr(at, '_')) {
            *at = ' ';
        }
        (void)snprintf(line, sizeof line, "%-8s  %s%s%s%s%s", member(entry, "audience"), kind,
                       address[0] != '\0' ? " " : "", address, process[0] != '\0' ? " of " : "",
                       process);
        command_put_line("audience", line);
    }
}

/* With the limit, the hosts' reports are left to `flyrpc audience`. */
bool app_is_exposed(const Fly__V1__AppStatus *status)
{
    return status->address != NULL && status->address->public_address[0] != '\0' &&
           !status->app->public_ports &&
           audience_of(shape_audience_stable(status)) == AUDIENCE_EVERYONE;
}

/* Whether other machines reach the route's port without a domain. */
static bool has_other_way(const Fly__V1__AppRelease *release, const Fly__V1__AppRoute *route)
{
    bool found = false;

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *p = release->processes[i];
        if (route->service[0] != '\0' ? strcmp(route->service, p->name) != 0 : i > 0) {
            continue;
        }
        found = p->host_network ||
                (p->web && !p->unpublished && (route->port == 0 || route->port == p->port));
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
        if (route->user[0] != '\0' && has_other_way(status->app->current, route)) {
            command_say(command,
                        "warning: the password of %s%s does not protect the app's other "
                        "addresses: see `flyrpc domains show %s`",
                        route->domain, route->path, route->domain);
        }
    }
}

void app_say_audience(const struct command *command, const Fly__V1__AppStatus *status)
{
    const char *name = status->app->name;

    say_passwords(command, status);
    if (app_is_exposed(status)) {
        command_say(command,
                    "warning: the automatic ports of %s accept everyone at the public address %s; "
                    "an admin limits them with `flyrpc audience lan`, and --public confirms them",
                    name, status->address->public_address);
    } else if (status->address != NULL && status->address->public_address[0] != '\0' &&
               audience_of(shape_audience_stable(status)) == AUDIENCE_LAN) {
        command_say(command,
                    "the automatic ports of %s accept only the LAN: for everyone, add a domain, or "
                    "run `flyrpc apps set %s --public`",
                    name, name);
    }
}

int app_audience_require(struct command *command, const char *feature)
{
    struct failure failure = {.status = FLY_FAILED_PRECONDITION, .connected = true};

    if (!cluster_version_below(command, SOFTWARE_ACCESS_ENDS)) {
        return EXIT_DONE;
    }
    (void)snprintf(failure.message, sizeof failure.message,
                   "%s requires 0.14.0 on every node; nothing was changed", feature);
    (void)snprintf(failure.hint, sizeof failure.hint, "finish the upgrade: see `flyrpc members`");
    return command_fail_as(command, &failure, EXIT_TRY_AGAIN);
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
        code = app_fail_without_record(command, name);
    } else if (code == EXIT_DONE && !view.app->public_ports) {
        code = app_audience_require(command, "--public");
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
