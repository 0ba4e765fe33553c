/*
 * The map has these lines for a sticky backend such as b7:
 *
 *   b7 b7
 *   COOKIE/b7 SERVER    for each replica
 *   SERVER COOKIE       likewise
 *   BUCKET/b7 SERVER    for each hash of an address, if there are several replicas
 */
#include "node/platform/net/proxy/sticky.h"

#include <inttypes.h>

#include "node/platform/apps/core/ports.h"
#include "node/platform/net/proxy/haproxy_parts.h"
#include "proto/base/check.h"

enum { BUCKETS = 256 };

#define COOKIE "flylight-replica"
#define IS_STICKY " { var(txn.sticky) -m found }"

/* clang-format off */
/* Apps on different paths of one domain each set a cookie, and only a condition reads all of them.
 * X-Real-IP is the visitor's address even after a hop inside HAProxy. */
static const char rules[] =
    "  http-request set-var(txn.sticky) be_name,map(" STICKY_MAP ")\n"
    "  http-request set-var(txn.server) var(txn.known) if" IS_STICKY " { req.cook(" COOKIE "),"
    "concat(/,txn.sticky),map(" STICKY_MAP ",-),set-var(txn.known) -m len 2: }\n"
    "  http-request set-var(txn.server) req.hdr_ip(x-real-ip),ipmask(32,64),crc32(1),mod(%d),"
    "concat(/,txn.sticky),map(" STICKY_MAP ") if" IS_STICKY " !{ var(txn.server) -m found }\n"
    "  http-response add-header set-cookie \"" COOKIE "=%%[srv_name,map(" STICKY_MAP ")]; "
    "Path=%%[var(txn.route,/),field(1,:)]; HttpOnly; SameSite=Lax\" if" IS_STICKY
    " { srv_name,map(" STICKY_MAP ") -m found } !{ srv_name,strcmp(txn.known) eq 0 }\n";
/* clang-format on */

void sticky_put_rules(FILE *file)
{
    (void)fprintf(file, rules, BUCKETS);
}

/* HAProxy balances as usual if that server is down or refuses the connection. */
void sticky_put_choice(FILE *file)
{
    (void)fputs("  use-server %[var(txn.server)] if { var(txn.server) -m found }\n", file);
}

/* The finaliser of SplitMix64. */
static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

uint64_t sticky_weight(uint64_t vm, uint64_t key)
{
    return mix(mix(vm) ^ key);
}

void sticky_mark(struct plan_copy *copies, uint32_t count, const struct names *names,
                 const struct app_source *apps)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct named_vm *vm = copies[i].vm != 0 ? names_by_id(names, copies[i].vm) : NULL;
        const Fly__V1__App *app =
            vm != NULL ? apps->find(*apps->front, vm->subject, vm->name) : NULL;
        copies[i].sticky =
            app != NULL && app_process_is_sticky(app, app_process_by_key(app, vm->process));
    }
}

static bool has_sticky_copy(const struct plan_entry *entries, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (entries[i].wanted && entries[i].copy.sticky) {
            return true;
        }
    }
    return false;
}

bool sticky_is_wanted(const struct plan *plan)
{
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);

    return has_sticky_copy(entries, count);
}

static bool serves(const struct plan_entry *e)
{
    return e->wanted && e->copy.healthy && e->told == PLAN_SERVES;
}

/* At least one of the entries serves. */
static void put_bucket(FILE *out, const struct plan_entry *entries, uint32_t count, unsigned bucket)
{
    const struct plan_entry *best = NULL;
    char server[HAPROXY_SERVER_NAME_SIZE];

    for (uint32_t i = 0; i < count; i++) {
        if (serves(&entries[i]) && (best == NULL || sticky_weight(entries[i].copy.vm, bucket) >
                                                        sticky_weight(best->copy.vm, bucket))) {
            best = &entries[i];
        }
    }
    FLY_CHECK(best != NULL);
    haproxy_server_name(best->server, &best->copy, server);
    (void)fprintf(out, "%u/b%u %s\n", bucket, best->backend, server);
}

/* The entries are those of one backend. */
static void put_backend(FILE *out, const struct plan_entry *entries, uint32_t count)
{
    char server[HAPROXY_SERVER_NAME_SIZE];
    uint32_t serving = 0;

    (void)fprintf(out, "b%u b%u\n", entries->backend, entries->backend);
    for (uint32_t i = 0; i < count; i++) {
        if (serves(&entries[i])) {
            const uint64_t cookie = mix(entries[i].copy.vm);
            haproxy_server_name(entries[i].server, &entries[i].copy, server);
            (void)fprintf(out, "%016" PRIx64 "/b%u %s\n%s %016" PRIx64 "\n", cookie,
                          entries->backend, server, server, cookie);
            serving++;
        }
    }
    for (unsigned bucket = 0; serving > 1 && bucket < BUCKETS; bucket++) {
        put_bucket(out, entries, count, bucket);
    }
}

char *sticky_map(const struct plan *plan)
{
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    for (uint32_t first = 0, end = 1; end <= count; end++) {
        if (end == count || entries[end].backend != entries[first].backend) {
            if (has_sticky_copy(entries + first, end - first)) {
                put_backend(out, entries + first, end - first);
            }
            first = end;
        }
    }
    FLY_CHECK(fclose(out) == 0);
    return text;
}
