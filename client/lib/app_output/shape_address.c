#include "client/lib/app_output/shape_address.h"

#include <stdio.h>
#include <string.h>

#include "client/lib/app_output/shape_audience.h"
#include "client/lib/output/shape.h"
#include "proto/model/ports/published.h"

bool shape_address_is_url(const char *url)
{
    return (strncmp(url, "http://", 7) == 0 || strncmp(url, "https://", 8) == 0) &&
           url[strspn(url, "abcdefghijklmnopqrstuvwxyz0123456789-.:/")] == '\0';
}

const char *shape_address_host(const Fly__V1__AppAddress *address)
{
    const char *host = address != NULL ? address->host : "";

    return host[strspn(host, "[0123456789abcdef.:]")] == '\0' ? host : "";
}

const char *shape_address_published_host(const char *host)
{
    return strcmp(host, "127.0.0.2") == 0 ? "127.0.0.1" : host;
}

bool shape_address_port_url(const Fly__V1__AppStatus *status, const char *host, char *out,
                            size_t max)
{
    const Fly__V1__AppRelease *release = status->app->current;
    const uint32_t stable = status->address != NULL ? status->address->port : 0;

    if (release == NULL || release->n_processes == 0 || host[0] == '\0') {
        return false;
    }
    const Fly__V1__AppProcess *first = release->processes[0];
    for (size_t i = 0; first->tcp && i < first->n_publish; i++) {
        if (first->publish[i]->target == first->port && !first->publish[i]->udp) {
            (void)snprintf(out, max, "tcp://%s:%u",
                           first->publish[i]->loopback ? "127.0.0.1"
                                                       : shape_address_published_host(host),
                           first->publish[i]->port);
            return true;
        }
    }
    if (stable != 0) {
        (void)snprintf(out, max, first->tcp ? "tcp://%s:%u" : "http://%s:%u/", host, stable);
    }
    return stable != 0;
}

static json_t *published_of(const Fly__V1__AppRelease *release)
{
    json_t *list = json_array();

    for (size_t i = 0; release != NULL && i < release->n_processes; i++) {
        const Fly__V1__AppProcess *process = release->processes[i];
        for (size_t k = 0; k < process->n_publish; k++) {
            const Fly__V1__PublishedPort *port = process->publish[k];
            (void)json_array_append_new(
                list, json_pack("{s:I,s:I,s:s,s:o,s:s}", "port", (json_int_t)port->port, "target",
                                (json_int_t)port->target, "protocol", published_protocol(port->udp),
                                "process", shape_text(process->name), "audience",
                                published_audience(port)));
        }
    }
    return list;
}

/* For a program, this is --private, which scripts copy into their deploys. A Compose project has no
 * such option: its first service may merely list no port, while a domain leads to it. */
static bool is_private(const Fly__V1__AppProcess *first, const json_t *audiences)
{
    return first != NULL && first->unpublished &&
           (first->service == NULL || !shape_audiences_include(audiences, AUDIENCE_EVERYONE));
}

json_t *shape_address(const Fly__V1__AppStatus *status, const Fly__V1__AppRelease *release)
{
    static const Fly__V1__AppAddress none = FLY__V1__APP_ADDRESS__INIT;
    const Fly__V1__AppAddress *address = status->address != NULL ? status->address : &none;
    const Fly__V1__AppProcess *first =
        release != NULL && release->n_processes > 0 ? release->processes[0] : NULL;
    const bool has_port =
        first != NULL && first->web && !first->unpublished && status->app->port != 0;
    json_t *warnings = json_array();
    json_t *audiences = shape_audiences(status, release);
    char url[128];

    for (size_t i = 0; i < address->n_warnings; i++) {
        (void)json_array_append_new(warnings, shape_text(address->warnings[i]));
    }
    return json_pack(
        "{s:b,s:o,s:s?,s:s?,s:o,s:o,s:b,s:o}", "private", is_private(first, audiences), "port",
        has_port ? json_integer(status->app->port) : json_null(), "port_url",
        shape_address_port_url(status, shape_address_host(address), url, sizeof url) ? url : NULL,
        "lan_url", shape_address_is_url(address->lan_url) ? address->lan_url : NULL, "published",
        published_of(release), "address_warnings", warnings, "public", status->app->public_ports,
        "audiences", audiences);
}
