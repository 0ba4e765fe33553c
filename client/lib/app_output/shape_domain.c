#include "client/lib/app_output/shape_domain.h"

#include <string.h>

#include "client/lib/output/shape.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

static const char *const methods[] = {[FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DEFAULT] = "none",
                                      [FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_HTTP] = "http",
                                      [FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_DNS] = "dns",
                                      [FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_CUSTOM] = "custom",
                                      [FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_NONE] = "none",
                                      [FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_PASSTHROUGH] =
                                          "passthrough"};

const char *shape_domain_method(Fly__V1__DomainMethod method)
{
    return (size_t)method < FLY_ARRAY_COUNT(methods) ? methods[method] : "unknown";
}

bool shape_domain_method_find(const char *name, Fly__V1__DomainMethod *out)
{
    for (size_t i = FLY__V1__DOMAIN_METHOD__DOMAIN_METHOD_HTTP; i < FLY_ARRAY_COUNT(methods); i++) {
        if (strcmp(methods[i], name) == 0) {
            *out = (Fly__V1__DomainMethod)i;
            return true;
        }
    }
    return false;
}

static json_t *certificate(const Fly__V1__DomainCertificate *c)
{
    if (c == NULL) {
        return json_null();
    }
    return json_pack("{s:o,s:o,s:o,s:o,s:o}", "issuer", shape_text(c->issuer), "not_before",
                     shape_time_or_null(c->not_before_ms), "not_after",
                     shape_time_or_null(c->not_after_ms), "obtained",
                     shape_time_or_null(c->obtained_ms), "sha256", shape_text(c->fingerprint));
}

static json_t *order(const Fly__V1__Domain *d)
{
    if (d->ordering_node[0] == '\0') {
        return json_null();
    }
    return json_pack("{s:o,s:o}", "node", shape_text(d->ordering_node), "progress",
                     shape_text_or_null(d->progress));
}

static json_t *texts(char *const *list, size_t count)
{
    json_t *all = json_array();

    for (size_t i = 0; i < count; i++) {
        FLY_CHECK(json_array_append_new(all, shape_text(list[i])) == 0);
    }
    return all;
}

static json_t *port_or_null(uint32_t port)
{
    return port != 0 ? json_integer(port) : json_null();
}

static json_t *routes(const Fly__V1__Domain *d)
{
    json_t *all = json_array();

    for (size_t i = 0; i < d->n_routes; i++) {
        const Fly__V1__DomainRoute *r = d->routes[i];
        json_t *route = json_pack(
            "{s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o,s:o}", "path", shape_text(r->path), "service",
            shape_text_or_null(r->service), "port", port_or_null(r->port), "redirect",
            shape_text_or_null(r->redirect), "user", shape_text_or_null(r->user), "problem",
            shape_text_or_null(r->problem), "open_addresses",
            texts(r->open_addresses, r->n_open_addresses), "stripped_prefix",
            shape_text_or_null(r->stripped_prefix), "exempt_paths",
            texts(r->exempt_paths, r->n_exempt_paths), "http_port", port_or_null(r->http_port));
        FLY_CHECK(json_array_append_new(all, route) == 0);
    }
    return all;
}

json_t *shape_domain(const Fly__V1__Domain *d)
{
    json_t *pending = texts(d->pending_edges, d->n_pending_edges);

    return json_pack(
        "{s:o,s:o,s:o,s:o,s:o,s:s,s:o,s:o,s:o,s:o,s:I,s:o,s:o,s:o,s:o,s:b}", "name",
        shape_text(d->name), "app", shape_text(d->app), "owner", shape_text(d->owner), "state",
        shape_text(d->state), "url", shape_text_or_null(d->url), "method",
        shape_domain_method(d->method), "dns_provider", shape_text_or_null(d->dns_provider),
        "certificate", certificate(d->certificate), "created", shape_time_or_null(d->created_ms),
        "order", order(d), "attempts", (json_int_t)d->attempts, "error",
        shape_text_or_null(d->error), "next_order", shape_time_or_null(d->next_order_ms),
        "pending_edges", pending, "routes", routes(d), "dashboard", d->dashboard);
}

static json_t *edges(const Fly__V1__ListDomainsReply *reply)
{
    json_t *all = json_array();

    for (size_t i = 0; i < reply->n_edges; i++) {
        const Fly__V1__DomainEdge *e = reply->edges[i];
        json_t *edge = json_pack("{s:o,s:b,s:o,s:o}", "node", shape_text(e->node), "reachable",
                                 e->reachable, "https_port", port_or_null(e->https_port), "problem",
                                 shape_text_or_null(e->problem));
        FLY_CHECK(json_array_append_new(all, edge) == 0);
    }
    return all;
}

const Fly__V1__Domain *shape_domain_chosen(const Fly__V1__ListDomainsReply *reply)
{
    for (size_t i = 0; i < reply->n_domains; i++) {
        if (strcmp(reply->domains[i]->state, "conflict") != 0) {
            return reply->domains[i];
        }
    }
    return reply->n_domains > 0 ? reply->domains[0] : NULL;
}

json_t *shape_domain_page(const ProtobufCMessage *message)
{
    const Fly__V1__ListDomainsReply *reply = (const Fly__V1__ListDomainsReply *)message;
    json_t *domains = json_array();

    for (size_t i = 0; i < reply->n_domains; i++) {
        FLY_CHECK(json_array_append_new(domains, shape_domain(reply->domains[i])) == 0);
    }
    return json_pack("{s:o,s:o,s:o}", "domains", domains, "edges", edges(reply), "next",
                     shape_text_or_null(reply->next));
}

json_t *shape_domain_details(const ProtobufCMessage *message)
{
    const Fly__V1__ListDomainsReply *reply = (const Fly__V1__ListDomainsReply *)message;
    const Fly__V1__Domain *domain = shape_domain_chosen(reply);
    json_t *object = domain != NULL ? shape_domain(domain) : NULL;

    FLY_CHECK(object == NULL || json_object_set_new(object, "edges", edges(reply)) == 0);
    return object;
}

json_t *shape_domain_change(const ProtobufCMessage *message)
{
    const Fly__V1__Domain *domain = ((const Fly__V1__ChangeDomainReply *)message)->domain;

    return domain != NULL ? shape_domain(domain) : NULL;
}
