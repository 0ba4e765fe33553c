#include "node/platform/runtime/keeper/private_net/dns.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/private_net/dns_forward.h"
#include "node/platform/runtime/keeper/private_net/service_names.h"
#include "node/platform/runtime/keeper/private_net/steer.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/private_subnet.h"

#define INTERNAL ".internal"

enum { CLIENTS_MAX = 1024, QUERY_MAX = 4096, PREFIX_SIZE = 2, IDLE_MS = 30000 };

/* One UDP query, or a TCP connection with one query at a time. */
struct client {
    struct fly_list link;
    struct dns *dns;
    union ip_address peer;   /* UDP */
    struct loop_watch watch; /* TCP; fd -1: UDP */
    struct loop_timer idle;
    uint8_t prefix[PREFIX_SIZE];
    size_t received; /* of the prefix and the query */

    struct dns_question question; /* its name has lost HOST_OWN_DOMAIN */
    bool own_domain;
    char private_name[LINK_NAME_SIZE]; /* "": it cannot be a name of the private network */
    char found[DNS_NAME_SIZE];         /* by a reverse look-up */
    struct dial dial;
    struct dns_forward *forward;
    size_t size;
    uint8_t query[];
};

static void end(struct client *c)
{
    dial_drop(&c->dial);
    dns_forward_end(c->forward);
    loop_close(c->dns->asker->loop, &c->watch);
    loop_unset(&c->idle);
    fly_list_drop(&c->link);
    c->dns->count--;
    free(c);
}

static void send_reply(struct client *c, struct fly_bytes reply)
{
    const struct sockaddr_in server = {.sin_family = AF_INET,
                                       .sin_port = htons(DNS_PORT),
                                       .sin_addr.s_addr = htonl(LINK_NAME_SERVER)};
    uint8_t prefix[PREFIX_SIZE] = {(uint8_t)(reply.size >> 8), (uint8_t)reply.size};
    struct iovec parts[] = {{prefix, sizeof prefix}, {(void *)reply.data, reply.size}};
    const struct msghdr message = {.msg_iov = parts, .msg_iovlen = FLY_ARRAY_COUNT(parts)};

    if (c->watch.fd < 0) {
        steer_reply(*c->dns->raw, &server, &(struct datagram){c->peer, reply.data, reply.size});
        end(c);
    } else if (sendmsg(c->watch.fd, &message, MSG_NOSIGNAL) !=
               (ssize_t)(PREFIX_SIZE + reply.size)) {
        end(c);
    } else {
        dns_forward_end(c->forward);
        c->forward = NULL;
        c->received = 0;
        loop_change(c->dns->asker->loop, &c->watch, EPOLLIN);
    }
}

static void reply(struct client *c, enum dns_code code, const void *records, size_t size,
                  size_t record_size)
{
    const struct dns_answer answer = {code, {records, size}, record_size};
    uint8_t out[DNS_REPLY_MAX];
    const size_t out_size =
        dns_reply_encode((struct fly_bytes){c->query, c->size}, &c->question, &answer, out);

    send_reply(c, (struct fly_bytes){out, out_size});
}

static void reply_without_records(struct client *c, enum dns_code code)
{
    reply(c, code, NULL, 0, 0);
}

/* The name has only IPv4 addresses, so other types get an empty answer. */
static void reply_with_addresses(struct client *c, const uint32_t *addresses, size_t count)
{
    uint32_t records[LINK_ADDRESSES_MAX];

    for (size_t i = 0; i < count; i++) {
        records[i] = htonl(addresses[i]);
    }
    reply(c, DNS_OK, records, c->question.type == DNS_A ? count * sizeof records[0] : 0,
          sizeof records[0]);
}

static void reply_with_address(struct client *c, uint32_t address)
{
    reply_with_addresses(c, &address, 1);
}

static void reply_with_name(struct client *c, const char *name)
{
    uint8_t record[DNS_NAME_SIZE];
    const size_t size = dns_name_encode(name, record);

    reply(c, size > 0 ? DNS_OK : DNS_NXDOMAIN, record, size, size);
}

static void on_forwarded(void *user, struct fly_bytes answer)
{
    if (answer.size > 0) {
        send_reply(user, answer);
    } else {
        reply_without_records(user, DNS_SERVFAIL);
    }
}

static void resolve_like_the_host(struct client *c)
{
    const struct link_asker *asker = c->dns->asker;
    struct host_resolver given;
    const bool has_servers = host_resolver_given(&asker->vm->container, &given);
    const bool uses_host = asker->vm->out && !has_servers;
    FILE *hosts = c->question.ordinary && uses_host ? fopen(HOST_HOSTS, "re") : NULL;
    struct host_records found;
    const bool known = host_resolver_lookup(hosts, c->question.name, c->question.type, &found);

    if (hosts != NULL) {
        (void)fclose(hosts);
    }
    if (known) {
        reply(c, DNS_OK, found.data, found.size, found.record_size);
    } else if (c->own_domain || (!uses_host && !has_servers)) {
        reply_without_records(c, DNS_NXDOMAIN);
    } else if (has_servers) {
        c->forward = dns_forward_start_inside(asker->loop, c->dns->inside, &given,
                                              (struct fly_bytes){c->query, c->size},
                                              c->watch.fd >= 0, on_forwarded, c);
    } else {
        c->forward = dns_forward_start(asker->loop, (struct fly_bytes){c->query, c->size},
                                       c->watch.fd >= 0, on_forwarded, c);
    }
}

static void on_resolved(struct dial *dial, int fd, int error)
{
    struct client *c = FLY_CONTAINER(dial, struct client, dial);
    const struct link_names *names = &c->dns->asker->names;
    const int index = link_names_find(names, c->private_name);

    (void)fd;
    (void)error;
    if (index >= 0 && names->list[index].address_count > 0) {
        reply_with_addresses(c, names->list[index].addresses, names->list[index].address_count);
    } else if (index >= 0 && !names->list[index].removed) {
        reply_with_address(c, LINK_FIRST_ADDRESS + (uint32_t)index);
    } else {
        resolve_like_the_host(c);
    }
}

static void on_reversed(struct dial *dial, int fd, int error)
{
    struct client *c = FLY_CONTAINER(dial, struct client, dial);

    (void)fd;
    if (error == 0) {
        reply_with_name(c, c->found);
    } else {
        reply_without_records(c, DNS_NXDOMAIN);
    }
}

static bool cut_suffix(char *name, const char *suffix)
{
    const size_t size = strlen(name);
    const bool has = size > strlen(suffix) && strcmp(name + size - strlen(suffix), suffix) == 0;

    if (has) {
        name[size - strlen(suffix)] = '\0';
    }
    return has;
}

/* Servers look up their callers, and would wait for the LAN's name server. False: the address is
 * not one of ours. */
static bool resolve_address(struct client *c, uint32_t address)
{
    const struct link_names *names = &c->dns->asker->names;
    const int index = link_names_at(names, address);
    char name[DNS_NAME_SIZE];

    if (c->dns->asker->vm->address != 0 && private_contains(address)) {
        (void)inet_ntop(AF_INET, &(uint32_t){htonl(address)}, c->private_name,
                        sizeof c->private_name);
        c->dial = (struct dial){.done = on_reversed};
        link_ask_reverse(c->dns->asker, &c->dial, c->private_name, c->found);
        return true;
    }
    if (index >= 0) {
        (void)snprintf(name, sizeof name, "%s" INTERNAL, names->list[index].text);
        reply_with_name(c, name);
        return true;
    }
    if (htonl(address) == inet_addr(SOURCE_GATEWAY_V4)) {
        reply_without_records(c, DNS_NXDOMAIN);
        return true;
    }
    return false;
}

/* `internal`: the name had that suffix. A service's alias may look like any public name. */
static bool may_be_private(const struct link_asker *asker, const char *name, bool internal)
{
    struct link_target target;

    if (link_target_parse(name, &target)) {
        return internal || target.process[0] == '\0';
    }
    return service_of(asker->vm) != NULL && name[0] != '\0' && strlen(name) < LINK_NAME_SIZE;
}

/* As in the VM's /etc/hosts. A service may listen on the address of its own name. */
static bool is_own_name(const struct link_asker *asker, const char *name)
{
    return (strcmp(name, "localhost") == 0 || service_is_self(asker->vm, name) ||
            (strcmp(name, asker->vm->name) == 0 && link_name_is_hostname(asker->vm))) &&
           !link_names_linked(&asker->names, name);
}

static bool must_ask(const struct link_asker *asker, const char *name)
{
    const int index = link_names_find(&asker->names, name);

    return index < 0 || (asker->vm->address != 0 &&
                         fly_clock_boot_ms() >= asker->names.list[index].fresh_until_ms);
}

static void resolve(struct client *c)
{
    struct link_asker *asker = c->dns->asker;
    char name[DNS_NAME_SIZE];
    uint32_t address = 0;

    if (!dns_question_decode((struct fly_bytes){c->query, c->size}, &c->question)) {
        end(c);
        return;
    }
    if (c->question.type == DNS_PTR && dns_reverse_parse(c->question.name, &address) &&
        resolve_address(c, address)) {
        return;
    }
    c->own_domain = cut_suffix(c->question.name, "." HOST_OWN_DOMAIN);
    memcpy(name, c->question.name, strlen(c->question.name) + 1);
    const bool internal = cut_suffix(name, INTERNAL);
    c->dial = (struct dial){.done = on_resolved};
    if (!c->question.ordinary || !may_be_private(asker, name, internal)) {
        resolve_like_the_host(c);
    } else if (!internal && is_own_name(asker, name)) {
        const bool routed = asker->vm->address != 0 && strcmp(name, "localhost") != 0;
        reply_with_address(c, routed ? asker->vm->address : INADDR_LOOPBACK);
    } else if (fly_copy_string(c->private_name, sizeof c->private_name, name) &&
               must_ask(asker, name)) {
        link_ask_resolve(asker, &c->dial, c->private_name);
    } else {
        on_resolved(&c->dial, -1, 0);
    }
}

static void on_idle(struct loop_timer *timer)
{
    end(FLY_CONTAINER(timer, struct client, idle));
}

static void on_stream(struct loop_watch *watch, uint32_t events)
{
    struct client *c = FLY_CONTAINER(watch, struct client, watch);
    const bool in_prefix = c->received < PREFIX_SIZE;
    const size_t have = in_prefix ? c->received : c->received - PREFIX_SIZE;
    const size_t wanted = (in_prefix ? PREFIX_SIZE : c->size) - have;
    const ssize_t got =
        wanted > 0 ? recv(watch->fd, (in_prefix ? c->prefix : c->query) + have, wanted, 0) : 0;

    (void)events;
    if (got < 0 && errno == EAGAIN) {
        return;
    }
    c->received += got > 0 ? (size_t)got : 0;
    c->size = c->received >= PREFIX_SIZE ? (size_t)c->prefix[0] << 8 | c->prefix[1] : 0;
    if (got <= 0 || c->size > QUERY_MAX) {
        end(c);
    } else if (c->received == PREFIX_SIZE + c->size) {
        loop_change(c->dns->asker->loop, watch, 0);
        loop_set(c->dns->asker->loop, &c->idle, IDLE_MS);
        resolve(c);
    }
}

static struct client *add_client(struct dns *dns, size_t room)
{
    struct client *c = dns->count < CLIENTS_MAX ? calloc(1, sizeof *c + room) : NULL;

    if (c != NULL) {
        c->dns = dns;
        c->watch = (struct loop_watch){.fd = -1, .ready = on_stream};
        c->idle.due = on_idle;
        fly_list_append(&dns->clients, &c->link);
        dns->count++;
    }
    return c;
}

void dns_take_datagram(struct dns *dns, const struct datagram *query)
{
    struct client *c = query->size <= QUERY_MAX ? add_client(dns, query->size) : NULL;

    if (c != NULL) {
        c->peer = query->peer;
        c->size = query->size;
        memcpy(c->query, query->data, query->size);
        resolve(c);
    }
}

int dns_connect(struct dns *dns)
{
    struct client *c = add_client(dns, QUERY_MAX);
    int ends[2] = {-1, -1};

    if (c == NULL) {
        return -1;
    }
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends) == 0 &&
        loop_watch(dns->asker->loop, &c->watch, ends[0], EPOLLIN)) {
        loop_set(dns->asker->loop, &c->idle, IDLE_MS);
    } else {
        end(c);
    }
    return ends[1];
}

void dns_init(struct dns *dns)
{
    fly_list_init(&dns->clients);
    dns->count = 0;
}

void dns_close(struct dns *dns)
{
    for (struct fly_list *at = dns->clients.next, *next; at != &dns->clients; at = next) {
        next = at->next;
        end(FLY_CONTAINER(at, struct client, link));
    }
}
