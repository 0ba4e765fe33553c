/* translate_ports - publishes the services' ports, and chooses the port behind the app's address.
 */
#include <sodium.h>
#include <string.h>

#include "client/cli/arguments.h"
#include "client/deploy/compose/translate_parts.h"
#include "client/deploy/compose/values.h"
#include "proto/model/ports/published.h"
#include "proto/model/ports/web_port.h"

/* Ports that Flylight chooses come from a range that neither VMs nor stable ports use. */
enum { HTTP_PORT = 80, HTTPS_PORT = 443, CHOSEN_FIRST = 12000, CHOSEN_COUNT = 7000 };

#define PROXY_PORTS "80 443 7443 7480"
#define WEB_SERVICES "web www app frontend proxy nginx caddy server ui"
#define WEB_TOOLS                                                                                  \
    "adminer phpmyadmin pgadmin pgadmin4 mongo-express mailhog mailpit flower cadvisor grafana"

struct port {
    struct stack_service *service;
    Fly__V1__PublishedPort message; /* its port is 0 if the file leaves the choice to us */
    const char *protocol;           /* app_protocol */
};

struct ports {
    struct port *list;
    size_t count;
};

static bool number_is_one_of(uint32_t number, const char *numbers)
{
    return value_is_one_of(stack_format("%u", number), numbers);
}

static bool read_port(struct stack_service *service, const json_t *entry, struct port *out)
{
    const struct stack_key key = SERVICE_KEY(service, "ports");
    const char *published = value_member(entry, "published");
    const char *protocol = value_member(entry, "protocol");
    const char *address = value_member(entry, "host_ip");
    Fly__V1__PublishedPort *port = &out->message;

    *out =
        (struct port){service, FLY__V1__PUBLISHED_PORT__INIT, value_member(entry, "app_protocol")};
    port->target = command_number(value_member(entry, "target"), 5);
    /* Of a range for one target, Docker takes any port. */
    port->port = command_number(stack_format("%.*s", (int)strcspn(published, "-"), published), 9);
    port->udp = strcmp(protocol, "udp") == 0;
    port->loopback = value_is_one_of(address, "127.0.0.1 ::1");
    if (port->target == 0 || port->target > UINT16_MAX || port->port > UINT16_MAX ||
        (port->port == 0 && published[0] != '\0' && strcmp(published, "0") != 0)) {
        stack_refuse(key, "a port must be a number from 1 to 65535");
    } else if (protocol[0] != '\0' && !value_is_one_of(protocol, "tcp udp")) {
        stack_refuse(key, "the protocol %.16s is not supported: use tcp or udp", protocol);
    } else if (address[0] != '\0' && !port->loopback && !value_is_one_of(address, "0.0.0.0 ::")) {
        stack_refuse(key,
                     "port %u cannot be limited to %.48s: every edge listens, either on all its "
                     "addresses or on 127.0.0.1",
                     port->target, address);
    } else {
        return true;
    }
    return false;
}

static struct port *find(const struct ports *ports, uint32_t number, bool udp)
{
    for (size_t i = 0; i < ports->count; i++) {
        if (ports->list[i].message.port == number && (ports->list[i].message.udp != 0) == udp) {
            return &ports->list[i];
        }
    }
    return NULL;
}

static void add(struct ports *ports, const struct port *port)
{
    const Fly__V1__PublishedPort *m = &port->message;
    struct port *same = m->port != 0 ? find(ports, m->port, m->udp != 0) : NULL;

    if (same == NULL) {
        ports->list[ports->count++] = *port;
    } else if (same->service == port->service && same->message.target == m->target) {
        same->message.loopback = same->message.loopback && m->loopback; /* IPv4 and IPv6 */
    } else {
        stack_refuse(SERVICE_KEY(port->service, "ports"),
                     "port %u is already published by the service %s", m->port,
                     same->service->name);
    }
}

static void collect(struct ports *ports, struct stack_service *service)
{
    const struct stack_key key = SERVICE_KEY(service, "ports");
    const json_t *list = stack_get(key);
    struct port port;

    if (json_array_size(list) > 0 && stack_workload(service)->container->host_network) {
        stack_note(key, "has no effect: the service listens on its host's own ports");
        return;
    }
    for (size_t i = 0; i < json_array_size(list) && ports->count <= PUBLISHED_MAX; i++) {
        if (read_port(service, json_array_get(list, i), &port)) {
            add(ports, &port);
        }
        if (ports->count > PUBLISHED_MAX) {
            stack_refuse(key, "an app can publish %d ports: shorten the ranges", PUBLISHED_MAX);
        }
    }
}

static bool is_needed(const struct stack_service *service)
{
    for (size_t i = 0; i < service->stack->count; i++) {
        if (stack_get(SERVICE_KEY(&service->stack->services[i], "depends_on", service->name)) !=
            NULL) {
            return true;
        }
    }
    return false;
}

/* How likely the port is the one that a browser should open; 0: the address must not lead there.
 * With `stays`, only an explicit choice outranks the service that has the address now. */
static int rank(const struct port *port, bool stays)
{
    const Fly__V1__PublishedPort *m = &port->message;
    const struct stack_service *service = port->service;
    const struct stack *stack = service->stack;
    const enum web_port kind = web_port_of(m->target);
    const bool has_address = stays && strcmp(service->name, stack->web_service) == 0;
    const int kept = !has_address ? 0 : m->target == stack->web_port ? 128 : 64;

    if (m->udp || m->loopback) {
        return 0;
    }
    if (m->port == HTTP_PORT || strcmp(port->protocol, "http") == 0) {
        return (m->port == HTTP_PORT ? 2000 : 1000) + kept;
    }
    if (port->protocol[0] != '\0' || kind == WEB_PORT_OTHER_PROTOCOL) {
        return 0;
    }
    const int usual = kind != WEB_PORT_USUAL                      ? 0
                      : value_is_one_of(service->name, WEB_TOOLS) ? 2
                                                                  : 32;
    return 1 + kept + usual + (is_needed(service) ? 0 : 4) +
           (value_is_one_of(service->name, WEB_SERVICES) ? 8 : 0) +
           (strcmp(service->name, stack->app) == 0 ? 8 : 0);
}

/* Ties go by name, so that the order of the services does not matter. */
static struct port *find_best(const struct ports *ports, bool stays)
{
    struct port *best = NULL;
    int best_rank = 0;

    for (size_t i = 0; i < ports->count; i++) {
        struct port *port = &ports->list[i];
        const int own = rank(port, stays);
        if (own > best_rank || (own == best_rank && best != NULL &&
                                strcmp(port->service->name, best->service->name) < 0)) {
            best = port;
            best_rank = own;
        }
    }
    return best;
}

static const struct port *choose_web_port(const struct ports *ports)
{
    const struct port *chosen = find_best(ports, true);
    const struct port *likeliest = find_best(ports, false);

    if (chosen != NULL && likeliest != NULL &&
        web_port_of(chosen->message.target) != WEB_PORT_USUAL && likeliest != chosen &&
        likeliest->protocol[0] == '\0') {
        stack_note(SERVICE_KEY(likeliest->service, "ports"),
                   "the app's address stays at %s:%u; to move it to port %u, give that port "
                   "app_protocol: http",
                   chosen->service->name, chosen->message.target, likeliest->message.target);
    }
    return chosen;
}

/* The same for every deploy of the app. */
static uint32_t choose_number(const struct ports *ports, const struct port *port)
{
    const char *text = stack_format("%s %s %u", port->service->stack->app, port->service->name,
                                    port->message.target);
    uint8_t hash[crypto_generichash_BYTES];

    (void)crypto_generichash(hash, sizeof hash, (const uint8_t *)text, strlen(text), NULL, 0);
    uint32_t offset = (uint32_t)(hash[0] << 16 | hash[1] << 8 | hash[2]) % CHOSEN_COUNT;
    while (find(ports, CHOSEN_FIRST + offset, port->message.udp != 0) != NULL) {
        offset = (offset + 1) % CHOSEN_COUNT;
    }
    return CHOSEN_FIRST + offset;
}

static void publish(const struct ports *ports, struct port *port, bool is_web)
{
    const struct stack_key key = SERVICE_KEY(port->service, "ports");
    Fly__V1__Workload *w = stack_workload(port->service);
    Fly__V1__PublishedPort *m = &port->message;
    const uint32_t wanted = m->port;

    if (is_web && wanted == HTTP_PORT) {
        stack_note(key, "apps share port 80, so requests reach the service by the app's name or "
                        "domain");
    }
    if (is_web && (wanted == 0 || wanted == HTTP_PORT)) {
        return;
    }
    if (wanted == 0) {
        m->port = choose_number(ports, port);
    } else if (!m->udp && number_is_one_of(wanted, PROXY_PORTS) &&
               !(wanted == HTTPS_PORT && port->service->stack->may_publish_https)) {
        m->port = choose_number(ports, port);
        stack_note(key, "port %u belongs to the edges' proxy, so port %u is published instead%s",
                   wanted, m->port,
                   wanted == HTTPS_PORT ? "; to let the service answer a domain's HTTPS itself, "
                                          "use `flyrpc domains add --passthrough`"
                                        : "");
    }
    if (w->publish == NULL) {
        w->publish = (Fly__V1__PublishedPort **)deploy_allocate(ports->count *
                                                                sizeof(Fly__V1__PublishedPort *));
    }
    w->publish[w->n_publish++] = m;
}

/* Without a web port, commands use a service that no other one depends on by default. */
static struct stack_service *choose_first(const struct stack *stack)
{
    struct stack_service *best = &stack->services[0];

    for (size_t i = 1; i < stack->count; i++) {
        struct stack_service *other = &stack->services[i];
        const int order = (int)is_needed(other) - (int)is_needed(best);
        best = order < 0 || (order == 0 && strcmp(other->name, best->name) < 0) ? other : best;
    }
    return best;
}

struct stack_service *translate_ports(struct stack *stack)
{
    struct ports ports = {.list = deploy_allocate((PUBLISHED_MAX + 1) * sizeof *ports.list)};

    for (size_t i = 0; i < stack->count; i++) {
        collect(&ports, &stack->services[i]);
    }
    stack->wants_https = find(&ports, HTTPS_PORT, false) != NULL;
    const struct port *web = choose_web_port(&ports);
    for (size_t i = 0; i < ports.count; i++) {
        publish(&ports, &ports.list[i], &ports.list[i] == web);
    }
    for (size_t i = 0; i < stack->count; i++) {
        Fly__V1__Workload *w = stack_workload(&stack->services[i]);
        w->port = web != NULL && web->service == &stack->services[i] ? web->message.target : 0;
        w->unpublished = w->port == 0 && w->n_publish == 0;
    }
    return web != NULL ? web->service : choose_first(stack);
}
