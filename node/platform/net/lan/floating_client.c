#include "node/platform/net/lan/floating_client.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/net/lan/floating_link.h"
#include "node/platform/net/lan/floating_service.h"
#include "proto/base/check.h"
#include "proto/base/log.h"

enum { PATIENCE = 20 }; /* requests after which a lasting obstacle becomes a problem */

struct floating_client {
    struct floating_service *service; /* NULL: flyagent runs it */
    int fd;
    char address[16];
    struct floating_request request;
    int64_t ask_ms;
    unsigned unanswered;
    unsigned ineligible;
    bool holds;
    struct floating_reply reply;
    char problem[sizeof "floating address: " + FLOATING_PROBLEM_SIZE];
};

static void open_socket(struct floating_client *c)
{
    const int type = SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
    const sa_family_t any_name = AF_UNIX; /* replies need one */
    int pair[2];

    if (geteuid() == 0) {
        FLY_CHECK(socketpair(AF_UNIX, type, 0, pair) == 0);
        c->fd = pair[0];
        c->service = floating_service_create(pair[1]);
    } else {
        c->fd = socket(AF_UNIX, type, 0);
        FLY_CHECK(c->fd >= 0 && bind(c->fd, (const void *)&any_name, sizeof any_name) == 0);
    }
}

enum fly_status floating_client_create(struct floating_client **out, const struct mdns_address *own,
                                       const char *floating, bool moved, struct fly_error *error)
{
    struct mdns_address address;
    struct interface interface;
    struct fly_error cause;

    if (!interface_parse_address(floating, &address) || address.size != 4) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "invalid floating-address '%.64s': must be an IPv4 address without a "
                             "prefix length or a port",
                             floating);
    }
    if (!moved && floating_link_check(own, &address, &interface, &cause) != FLY_OK) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT, "cannot use floating-address %s: %.120s",
                             floating, cause.text);
    }
    struct floating_client *c = calloc(1, sizeof *c);
    FLY_CHECK(c != NULL);
    (void)fly_copy_string(c->address, sizeof c->address, floating);
    c->request.version = FLOATING_VERSION;
    memcpy(c->request.own, own->bytes, sizeof c->request.own);
    memcpy(c->request.floating, address.bytes, sizeof c->request.floating);
    open_socket(c);
    *out = c;
    return FLY_OK;
}

/* flyagent is left to notice the silence, so that the address survives a quick restart. */
void floating_client_destroy(struct floating_client *c)
{
    if (c->service != NULL) {
        floating_service_destroy(c->service);
    }
    (void)close(c->fd);
    free(c);
}

/* Connecting each time follows a restarted flyagent, and keeps other senders out. */
static void ask(struct floating_client *c)
{
    static const struct sockaddr_un agent = {.sun_family = AF_UNIX, .sun_path = FLOATING_SOCKET};

    if (c->service != NULL || connect(c->fd, (const struct sockaddr *)&agent, sizeof agent) == 0) {
        (void)send(c->fd, &c->request, sizeof c->request, MSG_NOSIGNAL);
    }
}

static void note_problem(struct floating_client *c)
{
    char problem[sizeof c->problem] = "";
    const char *cause = c->unanswered > PATIENCE
                            ? "flyagent does not answer: start it, or run flynode as root"
                        : c->ineligible > PATIENCE ? "the proxy does not serve the LAN"
                                                   : c->reply.problem;

    if (cause[0] != '\0') {
        (void)snprintf(problem, sizeof problem, "floating address: %.*s", FLOATING_PROBLEM_SIZE - 1,
                       cause);
    }
    if (problem[0] != '\0' && strcmp(problem, c->problem) != 0) {
        fly_log_warn("floating.unavailable", F_STR("address", c->address), F_STR("cause", cause));
    }
    memcpy(c->problem, problem, sizeof problem);
}

void floating_client_tick(struct floating_client *c, bool eligible, int64_t now_ms)
{
    struct floating_reply reply;

    if (now_ms < c->ask_ms) {
        return;
    }
    c->ask_ms = now_ms + FLOATING_ASK_MS;
    c->unanswered += c->unanswered <= PATIENCE;
    c->ineligible = eligible ? 0 : c->ineligible + (c->ineligible <= PATIENCE);
    while (recv(c->fd, &reply, sizeof reply, 0) == (ssize_t)sizeof reply &&
           reply.version == FLOATING_VERSION) {
        c->reply = reply;
        c->reply.problem[FLOATING_PROBLEM_SIZE - 1] = '\0';
        c->unanswered = 0;
    }
    if (c->reply.holds && !c->holds) {
        fly_log_info("floating.taken", F_STR("address", c->address));
    } else if (!c->reply.holds && c->holds) {
        fly_log_info("floating.released", F_STR("address", c->address));
    }
    c->holds = c->reply.holds != 0;
    note_problem(c);
    c->request.eligible = eligible;
    ask(c);
}

int64_t floating_client_deadline(const struct floating_client *c)
{
    return c->ask_ms;
}

const char *floating_client_problem(const struct floating_client *c)
{
    return c->problem;
}
