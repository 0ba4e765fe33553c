#include "client/command/domains/domain_list.h"

#include <string.h>

#include "client/cli/print.h"
#include "client/command/domains/domain_routes.h"
#include "client/lib/app_output/shape_domain.h"
#include "client/lib/output/text.h"
#include "fly/v1/domains.rpc.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { LINE_SIZE = 1024, SECOND_MS = 1000 };

enum fly_status domain_list_read(struct command *command, const char *app, const char *name,
                                 struct domain_list *list, struct failure *failure)
{
    Fly__V1__ListDomainsRequest request = FLY__V1__LIST_DOMAINS_REQUEST__INIT;

    request.app = (char *)(uintptr_t)app;
    request.name = (char *)(uintptr_t)name;
    return domain_list_ask(command, request, list, failure);
}

enum fly_status domain_list_ask(struct command *command, Fly__V1__ListDomainsRequest request,
                                struct domain_list *list, struct failure *failure)
{
    do {
        struct rpc_reply *reply = command_next_page(&list->pages, &list->count);
        if (command_try(command, &rpc_domains_list, &request.base, reply, failure) != FLY_OK) {
            return failure->status;
        }
        request.after = ((const Fly__V1__ListDomainsReply *)reply->message)->next;
    } while (request.after[0] != '\0');
    return FLY_OK;
}

const Fly__V1__ListDomainsReply *domain_list_page(const struct domain_list *list, size_t index)
{
    return (const Fly__V1__ListDomainsReply *)list->pages[index].message;
}

void domain_list_warn(const struct command *command, const struct domain_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__ListDomainsReply *page = domain_list_page(list, i);
        for (size_t k = 0; k < page->n_domains; k++) {
            domain_warn_of_routes(command, page->domains[k]);
        }
    }
}

void domain_list_fini(struct domain_list *list)
{
    command_free_pages(list->pages, list->count);
    *list = (struct domain_list){.count = 0};
}

void domain_when(int64_t time_ms, int64_t now_ms, char out[static DOMAIN_WHEN_SIZE])
{
    const uint64_t apart_ms = time_ms > now_ms ? (uint64_t)time_ms - (uint64_t)now_ms
                                               : (uint64_t)now_ms - (uint64_t)time_ms;
    char age[COMMAND_AGE_TEXT];

    command_age_text(apart_ms, age);
    if (apart_ms < SECOND_MS) {
        (void)snprintf(out, DOMAIN_WHEN_SIZE, "now");
    } else {
        (void)snprintf(out, DOMAIN_WHEN_SIZE, time_ms > now_ms ? "in %s" : "%s ago", age);
    }
}

static const char *describe_password(const Fly__V1__DomainRoute *route)
{
    if (route->user[0] == '\0') {
        return "";
    }
    return route->n_exempt_paths > 0 ? " (password, with exempt paths)" : " (password)";
}

/* `route` is NULL if the domain has none. */
static void add_row(struct table *table, const Fly__V1__Domain *d,
                    const Fly__V1__DomainRoute *route, int64_t now_ms)
{
    const bool active = strcmp(d->state, "active") == 0;
    char expires[DOMAIN_WHEN_SIZE] = "";
    char name[DOMAIN_WORD_SIZE];
    char target[DOMAIN_WORD_SIZE] = "";
    char route_text[DOMAIN_WORD_SIZE + 64];

    if (d->certificate != NULL) {
        domain_when(d->certificate->not_after_ms, now_ms, expires);
    }
    (void)snprintf(name, sizeof name, "%s%s", d->name,
                   route != NULL && strcmp(route->path, "/") != 0 ? route->path : "");
    if (route != NULL) {
        domain_route_target(d, route, target);
    }
    (void)snprintf(route_text, sizeof route_text, "%s%s%s", target,
                   route != NULL ? describe_password(route) : "",
                   route != NULL && route->stripped_prefix[0] != '\0' ? " (strips a prefix)" : "");
    const char *const cells[] = {name,
                                 d->app,
                                 d->owner,
                                 active && route != NULL && route->problem[0] != '\0'
                                     ? "leads nowhere"
                                 : active && d->error[0] != '\0' ? "active, renewal failed"
                                                                 : d->state,
                                 shape_domain_method(d->method),
                                 expires,
                                 route_text};
    FLY_CHECK(table_add(table, cells));
}

static void add_rows(struct table *table, const Fly__V1__Domain *d, int64_t now_ms)
{
    for (size_t i = 0; i == 0 || i < d->n_routes; i++) {
        add_row(table, d, i < d->n_routes ? d->routes[i] : NULL, now_ms);
    }
}

void domain_list_put(const struct command *command, const struct domain_list *list)
{
    static const struct table_column columns[] = {
        {.title = "DOMAIN"}, {.title = "APP"},     {.title = "OWNER"},   {.title = "STATE"},
        {.title = "METHOD"}, {.title = "EXPIRES"}, {.title = "LEADS TO"}};
    struct table *table = table_create(columns, FLY_ARRAY_COUNT(columns));
    size_t count = 0;

    TABLE_RANK(table, "APP", "LEADS TO", "EXPIRES", "METHOD", "OWNER");
    table_set_content(table, "EXPIRES", TABLE_TIMES);
    table_set_content(table, "LEADS TO", TABLE_SENTENCES);
    for (size_t i = 0; i < list->count; i++) {
        const Fly__V1__ListDomainsReply *page = domain_list_page(list, i);
        for (size_t k = 0; k < page->n_domains; k++, count++) {
            if (command->json) {
                command_put_json_element(shape_domain(page->domains[k]), count);
            } else {
                add_rows(table, page->domains[k], page->now_ms);
            }
        }
    }
    if (command->json) {
        command_end_json_elements(count);
    } else if (count > 0) {
        table_print(table, stdout);
    } else {
        command_say(command, "no domains: add one with `flyrpc domains add APP DOMAIN`");
    }
    table_destroy(table);
}

static void put_time(const char *key, int64_t time_ms, int64_t now_ms)
{
    char time[FLY_TIME_TEXT_SIZE];
    char when[DOMAIN_WHEN_SIZE];
    char line[LINE_SIZE];

    fly_time_format(time_ms, time);
    domain_when(time_ms, now_ms, when);
    (void)snprintf(line, sizeof line, "%s (%s)", time, when);
    command_put_line(key, line);
}

static void put_edge(const Fly__V1__DomainEdge *edge, const Fly__V1__Domain *d)
{
    const char *state = edge->reachable ? "serves it" : "does not answer";
    char line[LINE_SIZE];

    for (size_t i = 0; i < d->n_pending_edges; i++) {
        state = strcmp(d->pending_edges[i], edge->node) == 0 ? "does not serve it" : state;
    }
    (void)snprintf(line, sizeof line, "%s %s%s%s", edge->node, state,
                   edge->problem[0] != '\0' ? ": " : "", edge->problem);
    command_put_line("edge", line);
}

void domain_put_details(const struct command *command, const Fly__V1__ListDomainsReply *reply)
{
    const Fly__V1__Domain *d = shape_domain_chosen(reply);
    char line[LINE_SIZE];

    if (command->json) {
        command_put_json(shape_domain_details(&reply->base));
        return;
    }
    command_put_line("domain", d->name);
    if (!d->dashboard) {
        command_put_line("app", d->app);
        command_put_line("owner", d->owner);
    }
    command_put_line("state", d->state);
    command_put_line("url", d->url);
    for (size_t i = 0; i < reply->n_domains; i++) {
        if (strcmp(reply->domains[i]->state, "conflict") != 0 &&
            (reply->n_domains > 1 || domain_has_routes(d))) {
            domain_put_routes(reply->domains[i]);
        }
    }
    (void)snprintf(line, sizeof line, d->dns_provider[0] != '\0' ? "%s (%s)" : "%s%s",
                   shape_domain_method(d->method), d->dns_provider);
    command_put_line("method", line);
    if (d->certificate != NULL) {
        command_put_line("issuer", d->certificate->issuer);
        put_time("expires", d->certificate->not_after_ms, reply->now_ms);
    }
    if (d->ordering_node[0] != '\0') {
        (void)snprintf(line, sizeof line, "running on %s%s%s", d->ordering_node,
                       d->progress[0] != '\0' ? ": " : "", d->progress);
        command_put_line("order", line);
    } else if (d->next_order_ms != 0) {
        put_time(d->error[0] != '\0' || d->certificate == NULL ? "retry" : "renewal",
                 d->next_order_ms, reply->now_ms);
    }
    if (d->error[0] != '\0') {
        command_put_line("error", d->error);
    }
    for (size_t i = 0; i < reply->n_edges; i++) {
        put_edge(reply->edges[i], d);
    }
}
