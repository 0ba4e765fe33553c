#include "client/apps/app_address.h"

#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include "client/apps/app_audience.h"
#include "client/apps/app_calls.h"
#include "client/apps/app_service.h"
#include "client/cli/print.h"
#include "client/lib/app_output/shape_address.h"
#include "client/lib/app_output/shape_app.h"
#include "client/lib/output/running.h"
#include "client/lib/session/address.h"
#include "fly/v1/edge.rpc.h"
#include "proto/model/app/databases.h"
#include "proto/model/failover.h"
#include "proto/model/ports/published.h"

enum { RESOLVE_S = 2, HOST_SIZE = 264 };

static bool edge_is_here(const struct command *command)
{
    const struct choices *edges = &command->session.choices;

    return edges->count > 0 && address_is_here(choices_url(edges));
}

/* The host by which this machine reaches the edge, as it stands in a URL. */
static void edge_host(const struct command *command, const Fly__V1__AppAddress *address,
                      char out[static HOST_SIZE])
{
    const struct choices *edges = &command->session.choices;
    struct address_parts parts;

    if (edges->count > 0 && !edge_is_here(command) &&
        address_split(choices_url(edges), &parts, NULL) == FLY_OK && parts.scheme != ADDRESS_IPC) {
        (void)snprintf(out, HOST_SIZE, strchr(parts.host, ':') != NULL ? "[%.256s]" : "%.256s",
                       parts.host);
    } else {
        (void)snprintf(out, HOST_SIZE, "%s", shape_address_host(address));
    }
}

/* Whether this machine resolves mDNS names. Only the first URL is looked up, because a resolver
 * without mDNS may take long to fail. */
static bool resolves_mdns(const char *url)
{
    static const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    static char name[APP_ADDRESS_SIZE];
    static struct gaicb request = {.ar_name = name, .ar_request = &hints};
    struct gaicb *list[] = {&request};
    const struct timespec limit = {.tv_sec = RESOLVE_S};
    static bool resolves;

    if (name[0] == '\0') {
        const char *host = url + strlen("http://");
        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(host, ":/"), host);
        if (getaddrinfo_a(GAI_NOWAIT, list, 1, NULL) == 0) {
            (void)gai_suspend((const struct gaicb *const *)list, 1, &limit);
            resolves = gai_error(&request) == 0;
        }
    }
    return resolves;
}

/* For a VM without a record, and for an edge that serves neither the name nor the stable port. */
static void replica_address(struct command *command, const Fly__V1__Vm *vm,
                            char out[static APP_ADDRESS_SIZE])
{
    Fly__V1__StatusRequest request = FLY__V1__STATUS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    char url[RUNNING_URL_SIZE] = "";

    if (vm->url[0] == '\0') {
        request.vm = vm->id;
        const bool told =
            command_try(command, &rpc_edge_status, &request.base, &reply, NULL) == FLY_OK;
        vm = told ? ((const Fly__V1__StatusReply *)reply.message)->vm : NULL;
    }
    const char *place = vm != NULL ? command_place(command, vm) : NULL;
    if (vm != NULL && place == NULL) {
        (void)running_url(vm, url);
    }
    (void)snprintf(out, APP_ADDRESS_SIZE, "%s", place != NULL ? place : url);
    rpc_reply_fini(&reply);
}

void app_address(struct command *command, const Fly__V1__AppStatus *status,
                 char out[static APP_ADDRESS_SIZE])
{
    const Fly__V1__AppAddress *address = status->address;
    const Fly__V1__Vm *vm = shape_app_web_replica(status);
    char host[HOST_SIZE];

    out[0] = '\0';
    if (vm == NULL) {
        return;
    }
    if (address == NULL) {
        replica_address(command, vm, out);
        return;
    }
    edge_host(command, address, host);
    if (shape_address_is_url(address->url) &&
        (edge_is_here(command) || strstr(address->url, ".localhost") == NULL)) {
        (void)snprintf(out, APP_ADDRESS_SIZE, "%s", address->url);
    } else if (shape_address_is_url(address->lan_url) && !address->lan_waits &&
               resolves_mdns(address->lan_url)) {
        (void)snprintf(out, APP_ADDRESS_SIZE, "%s", address->lan_url);
    } else if (!shape_address_port_url(status, host, out, APP_ADDRESS_SIZE)) {
        replica_address(command, vm, out);
    }
}

void app_address_of_vm(struct command *command, const Fly__V1__Vm *vm,
                       char out[static APP_ADDRESS_SIZE])
{
    struct app_view view = {0};
    struct failure failure = {0};

    out[0] = '\0';
    if (vm->port != 0 && failover_release(vm->labels) != 0 &&
        app_try_get(command, vm->subject, vm->name, &view, &failure) == FLY_OK) {
        app_address(command, view.status, out);
    }
    failure_fini(&failure);
    app_view_fini(&view);
}

bool app_address_waits(const struct command *command, const Fly__V1__AppStatus *status)
{
    return status->address != NULL && status->address->lan_waits && !edge_is_here(command);
}

const char *app_address_lack(const Fly__V1__AppStatus *status)
{
    const Fly__V1__AppRelease *release = shape_app_release(status->app);

    if (status->address != NULL && status->address->n_routes > 0) {
        return "use one of its domains, which flyrpc domains list shows";
    }
    if (databases_kind(status->app) != NULL) {
        return "a database has no web address";
    }
    if (app_service_is_project(release) && !release->processes[0]->web) {
        return "no service lists a public web port in ports";
    }
    if (release != NULL && release->n_processes > 0 && release->processes[0]->unpublished) {
        return app_is_private(status) ? "the app is private, and other apps reach it with --link"
                                      : "`flyrpc apps show` lists who reaches the app";
    }
    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        if (release->processes[i]->n_publish > 0 && release->processes[i]->count > 0) {
            return "the app serves only its published ports";
        }
    }
    return "the app serves no requests";
}

static void put_published(const Fly__V1__AppRelease *release, const char *host)
{
    char line[HOST_SIZE + 128];

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *process = release->processes[i];
        for (size_t k = 0; k < process->n_publish; k++) {
            const Fly__V1__PublishedPort *port = process->publish[k];
            (void)snprintf(line, sizeof line, "%s:%u/%s -> %u%s%.32s%s",
                           port->loopback ? "127.0.0.1" : host, port->port,
                           published_protocol(port->udp), port->target, i > 0 ? " of " : "",
                           i > 0 ? process->name : "",
                           port->loopback ? ", only from an edge's own machine" : "");
            command_put_line("published", line);
        }
    }
}

void app_put_addresses(const struct command *command, const Fly__V1__AppStatus *status,
                       const char *shown)
{
    const Fly__V1__AppAddress *address = status->address;
    char host[HOST_SIZE];
    char url[APP_ADDRESS_SIZE];

    if (address == NULL) {
        return;
    }
    edge_host(command, address, host);
    if (shape_address_is_url(address->lan_url) && strcmp(address->lan_url, shown) != 0) {
        command_put_line("by mDNS", address->lan_url);
    }
    if (shape_address_port_url(status, host, url, sizeof url) && strcmp(url, shown) != 0) {
        command_put_line("by port", url);
    }
    put_published(shape_app_release(status->app), shape_address_published_host(host));
}

void app_say_address_warnings(const struct command *command, const Fly__V1__AppStatus *status)
{
    for (size_t i = 0; status->address != NULL && i < status->address->n_warnings; i++) {
        command_say(command, "warning: %s", status->address->warnings[i]);
    }
}
