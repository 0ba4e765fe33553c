#include "node/platform/runtime/keeper/private_net/link_ask.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/base/packet.h"
#include "node/platform/runtime/keeper/private_net/dns_message.h"
#include "node/platform/runtime/keeper/private_net/link_wire.h"
#include "node/platform/runtime/keeper/private_net/service_names.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    RETRY_FOR_MS = 3000, /* while a node starts, or another one is being reached */
    STARTING_FOR_MS = 30000,
    RETRY_MIN_MS = 20,
    RETRY_MAX_MS = 500,
    CONNECT_MS = GATE_WAIT_MS + DIAL_CALLER_LIMIT_MS + 5000, /* the target may have to wake */
    ANSWER_MS = 2000,                                        /* for the other requests */
    FRESH_MS = 2000,                                         /* of the addresses of a name */
    LOG_PERIOD_MS = 10000,
    LOG_LINES_MAX = 20,
};

enum kind { TCP, UDP, RESOLVE, IDENTIFY, REVERSE };

static bool connects(const struct dial *dial)
{
    return dial->ask.kind == TCP || dial->ask.kind == UDP;
}

static struct link_name *name_of(const struct dial *dial)
{
    const struct link_names *names = &dial->ask.asker->names;

    return &names->list[dial->ask.index];
}

static void finish(struct dial *dial, int fd, int error)
{
    dial_drop(dial);
    dial->done(dial, fd, error);
}

/* The log gets each reason once, however often the program tries. */
static void log_failure(const struct dial *dial, const char *why)
{
    struct link_asker *asker = dial->ask.asker;
    const int64_t now_ms = fly_clock_boot_ms();
    char text[512];
    uint32_t hash = 0;

    (void)snprintf(text, sizeof text, "no connection to %s:%u%s: %s", dial->ask.name, dial->port,
                   dial->ask.kind == UDP ? "/udp" : "", why);
    for (const char *at = text; *at != '\0'; at++) {
        hash = hash * 31 + (uint8_t)*at;
    }
    if (now_ms >= asker->log_period_ms) {
        asker->log_period_ms = now_ms + LOG_PERIOD_MS;
        asker->log_lines = 0;
    }
    if (name_of(dial)->logged != hash && asker->log_lines < LOG_LINES_MAX) {
        name_of(dial)->logged = hash;
        asker->log_lines++;
        output_say(asker->output, text);
    }
}

/* `answer` NULL: the node is down, so its last answer stands. */
static void note_addresses(const struct dial *dial, int index, const json_t *answer)
{
    const json_t *list = json_object_get(answer, "addresses");
    struct link_name *name = index >= 0 ? &dial->ask.asker->names.list[index] : NULL;

    if (name == NULL || dial->ask.kind != RESOLVE || dial->ask.asker->vm->address == 0) {
        return;
    }
    name->removed = answer != NULL ? json_object_get(answer, "error") != NULL : name->removed;
    name->fresh_until_ms = name->removed ? 0 : fly_clock_boot_ms() + FRESH_MS;
    if (answer == NULL) {
        return;
    }
    const size_t count = json_array_size(list);
    name->address_count = count < LINK_ADDRESSES_MAX ? count : LINK_ADDRESSES_MAX;
    for (size_t i = 0; i < name->address_count; i++) {
        name->addresses[i] = (uint32_t)json_integer_value(json_array_get(list, i));
    }
}

static void refuse(struct dial *dial, const char *why)
{
    if (connects(dial)) {
        log_failure(dial, why);
    }
    finish(dial, -1, ECONNREFUSED);
}

/* Takes `request` over. False: errno. */
static bool send_request(struct dial *dial, const struct sockaddr_un *to, int type, json_t *request)
{
    char text[LINKS_PACKET_MAX];
    const size_t size = json_dumpb(request, text, sizeof text, JSON_COMPACT);

    json_decref(request);
    FLY_CHECK(size > 0 && size < sizeof text);
    text[size] = '\n';
    loop_close(dial->loop, &dial->watch);
    loop_set(dial->loop, &dial->timer, connects(dial) ? CONNECT_MS : ANSWER_MS);
    const int fd = socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return fd >= 0 && loop_watch(dial->loop, &dial->watch, fd, EPOLLIN) &&
           connect(fd, (const struct sockaddr *)to, sizeof *to) == 0 &&
           packet_send(fd, (struct fly_bytes){(const uint8_t *)text, size + 1}, dial->ask.stream);
}

/* False: no VM on this host can take the request. */
static bool ask_neighbor(struct dial *dial)
{
    struct link_asker *asker = dial->ask.asker;
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    struct neighbor neighbor;

    if (!neighbors_choose(&asker->neighbors, &asker->names, dial->ask.name, &neighbor)) {
        return false;
    }
    if (dial->ask.kind == RESOLVE) {
        (void)link_names_add(&asker->names, dial->ask.name);
        finish(dial, -1, 0);
        return true;
    }
    dial->ask.direct = true;
    (void)snprintf(to.sun_path, sizeof to.sun_path, "../%s/ctl", neighbor.id);
    return send_request(dial, &to, SOCK_STREAM,
                        json_pack("{s:s, s:i, s:b}", "do",
                                  dial->ask.kind == UDP ? "link_udp" : "link", "port",
                                  (int)dial->port, "stranger", neighbor.stranger));
}

static void retry(struct dial *dial, const char *why, bool starting)
{
    const int64_t elapsed_ms = fly_clock_boot_ms() - dial->ask.since_ms;
    const int64_t pause_ms = RETRY_MIN_MS + elapsed_ms / 4;

    note_addresses(dial, link_names_find(&dial->ask.asker->names, dial->ask.name), NULL);
    if (dial->ask.kind <= RESOLVE && !dial->ask.direct && !starting && ask_neighbor(dial)) {
        return;
    }
    if (!connects(dial) || elapsed_ms >= (starting ? STARTING_FOR_MS : RETRY_FOR_MS)) {
        refuse(dial, why);
        return;
    }
    loop_close(dial->loop, &dial->watch);
    loop_set(dial->loop, &dial->timer, pause_ms < RETRY_MAX_MS ? pause_ms : RETRY_MAX_MS);
}

static bool take_identity(struct link_asker *asker, json_t *identity)
{
    const json_t *processes = json_object_get(identity, "processes");

    for (size_t i = 0; i < json_array_size(processes); i++) {
        const char *name = json_string_value(json_array_get(processes, i));
        if (name != NULL) {
            (void)link_names_add(&asker->names, name);
        }
    }
    return json_is_object(identity) && neighbors_announce(asker->vm, identity);
}

static void succeed(struct dial *dial, const json_t *answer, int fd)
{
    struct link_asker *asker = dial->ask.asker;
    const char *vm = json_string_value(json_object_get(answer, "vm"));
    bool ok = true;

    if (connects(dial)) {
        name_of(dial)->logged = 0;
        ok = dial->ask.kind == UDP || fd >= 0;
    } else if (dial->ask.kind == RESOLVE) {
        note_addresses(dial, link_names_add(&asker->names, dial->ask.name), answer);
    } else if (dial->ask.kind == REVERSE) {
        const char *name = json_string_value(json_object_get(answer, "name"));
        ok = name != NULL && fly_copy_string(dial->ask.found, DNS_NAME_SIZE, name);
    } else {
        ok = take_identity(asker, json_object_get(answer, "identity"));
    }
    if (connects(dial) && !dial->ask.direct) {
        (void)fly_copy_string(name_of(dial)->last_vm, LINK_VM_ID_SIZE, vm != NULL ? vm : "");
        neighbors_forget(&asker->neighbors);
    }
    finish(dial, fd, ok ? 0 : EIO);
}

static void on_answer(struct loop_watch *watch, uint32_t events)
{
    struct dial *dial = FLY_CONTAINER(watch, struct dial, watch);
    char text[LINKS_PACKET_MAX];
    int fd = -1;
    const ssize_t size = packet_receive(watch->fd, text, sizeof text, &fd);
    json_t *answer = size > 0 ? json_loadb(text, (size_t)size, 0, NULL) : NULL;
    const char *error = json_string_value(json_object_get(answer, "error"));
    const char *again = json_string_value(json_object_get(answer, "again"));

    (void)events;
    if (fd >= 0 || json_is_true(json_object_get(answer, "ok"))) {
        succeed(dial, answer, fd);
    } else if (error != NULL) {
        note_addresses(dial, link_names_find(&dial->ask.asker->names, dial->ask.name), answer);
        refuse(dial, error);
    } else {
        retry(dial,
              again != NULL      ? again
              : dial->ask.direct ? "the VM has stopped"
                                 : "this host's node is down or at its connection limit",
              json_is_true(json_object_get(answer, "starting")));
    }
    json_decref(answer);
}

/* NULL: the VM has no such link, or the link names no owner. */
static json_t *link_owner(const struct vm *vm, const char *name)
{
    for (size_t i = 0; i < json_array_size(vm->links); i++) {
        const json_t *link = json_array_get(vm->links, i);
        if (strcmp(json_string_value(json_object_get(link, "name")), name) == 0) {
            return json_object_get(link, "owner");
        }
    }
    return NULL;
}

static void ask_node(struct dial *dial)
{
    static const char *const verbs[] = {[TCP] = NULL,
                                        [UDP] = "udp",
                                        [RESOLVE] = "resolve",
                                        [IDENTIFY] = "identify",
                                        [REVERSE] = "reverse"};
    static const struct sockaddr_un node = {.sun_family = AF_UNIX, .sun_path = LINKS_SOCKET};
    const struct link_asker *asker = dial->ask.asker;
    struct link_target to = {.app = ""};
    const char *name = link_target_parse(dial->ask.name, &to) ? to.app : dial->ask.name;

    dial->ask.direct = false;
    json_t *request =
        json_pack("{s:s, s:s*, s:s, s:s, s:i, s:b, s:O*, s:O*}", "vm", asker->vm->id, "do",
                  verbs[dial->ask.kind], dial->ask.kind == TCP ? "name" : "host", name, "process",
                  name == to.app ? to.process : "", "port", (int)dial->port, "linked",
                  link_names_linked(&asker->names, name), "service",
                  json_object_get(service_of(asker->vm), "process"), "link_owner",
                  link_owner(asker->vm, name));
    if (send_request(dial, &node, SOCK_SEQPACKET, request)) {
        return;
    }
    if (dial->ask.kind == IDENTIFY) {
        finish(dial, -1, errno);
    } else {
        retry(dial, "this host's node is down", false);
    }
}

static void on_time(struct loop_timer *timer)
{
    struct dial *dial = FLY_CONTAINER(timer, struct dial, timer);

    if (dial->watch.fd < 0) {
        ask_node(dial);
    } else if (connects(dial)) {
        refuse(dial, "the VM or a node is not responding");
    } else {
        retry(dial, "this host's node is not responding", false);
    }
}

static void start(struct dial *dial, struct dial_ask ask, uint16_t port)
{
    dial->loop = ask.asker->loop;
    dial->watch = (struct loop_watch){.fd = -1, .ready = on_answer};
    dial->timer.due = on_time;
    dial->port = port;
    dial->ask = ask;
    dial->ask.since_ms = fly_clock_boot_ms();
    if (connects(dial)) {
        dial->ask.name = name_of(dial)->text;
    }
    ask_node(dial);
}

void link_ask_tcp(struct link_asker *asker, struct dial *dial, int index, uint16_t port)
{
    start(dial, (struct dial_ask){.asker = asker, .kind = TCP, .index = index, .stream = -1}, port);
}

void link_ask_udp(struct link_asker *asker, struct dial *dial, int index, uint16_t port, int stream)
{
    start(dial, (struct dial_ask){.asker = asker, .kind = UDP, .index = index, .stream = stream},
          port);
}

void link_ask_resolve(struct link_asker *asker, struct dial *dial, const char *name)
{
    start(dial, (struct dial_ask){.asker = asker, .kind = RESOLVE, .name = name, .stream = -1}, 0);
}

void link_ask_reverse(struct link_asker *asker, struct dial *dial, const char *address, char *found)
{
    start(dial,
          (struct dial_ask){
              .asker = asker, .kind = REVERSE, .name = address, .found = found, .stream = -1},
          0);
}

void link_ask_identify(struct link_asker *asker, struct dial *dial)
{
    start(dial, (struct dial_ask){.asker = asker, .kind = IDENTIFY, .name = "", .stream = -1}, 0);
}
