#include "node/platform/runtime/keeper/net/ping_watch.h"

#include <errno.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/check.h"

enum { LOOK_MS = 10000, LINE_SIZE = 2048 };

/* slirp4netns has the keeper's groups. */
static bool host_forbids_ping(void)
{
    const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, IPPROTO_ICMP);

    if (fd < 0) {
        return errno == EACCES;
    }
    (void)close(fd);
    return false;
}

/* `names` and `values` are a pair of lines in /proc/net/snmp. 0: there is no such counter. */
static uint64_t counter(const char *names, const char *values, const char *name)
{
    const char *found = strstr(names, name);

    for (const char *at = names; found != NULL && values != NULL && at <= found; at++) {
        values = *at == ' ' ? strchr(values + 1, ' ') : values;
    }
    return found != NULL && values != NULL ? strtoull(values, NULL, 10) : 0;
}

static bool has_lost_a_ping(const struct inside *inside)
{
    char names[LINE_SIZE];
    char values[LINE_SIZE];
    bool lost = false;

    if (inside->vm < 0 || setns(inside->vm, CLONE_NEWNET) != 0) {
        return false;
    }
    FILE *table = fopen("/proc/thread-self/net/snmp", "re");
    FLY_CHECK(setns(inside->home, CLONE_NEWNET) == 0);
    if (table == NULL) {
        return false;
    }
    while (fgets(names, sizeof names, table) != NULL &&
           fgets(values, sizeof values, table) != NULL) {
        if (strncmp(names, "Icmp:", strlen("Icmp:")) == 0) {
            lost = counter(names, values, " OutEchos ") > counter(names, values, " InEchoReps ");
            break;
        }
    }
    (void)fclose(table);
    return lost;
}

static void look(struct ping_watch *w)
{
    if (!has_lost_a_ping(w->inside)) {
        return;
    }
    w->watching = false;
    w->told = host_forbids_ping();
    if (w->told) {
        output_say(w->output,
                   "a ping got no reply, and this host lets no ping reach other machines: run "
                   "`sysctl -w net.ipv4.ping_group_range='0 2147483647'` on the host");
    }
}

static void on_time(struct loop_timer *timer)
{
    struct ping_watch *w = FLY_CONTAINER(timer, struct ping_watch, timer);

    look(w);
    if (w->watching) {
        loop_set(w->loop, timer, LOOK_MS);
    }
}

void ping_watch_begin(struct ping_watch *w, struct loop *loop, const struct inside *inside,
                      struct output *output)
{
    w->loop = loop;
    w->inside = inside;
    w->output = output;
    w->timer.due = on_time;
    w->watching = !w->told && host_forbids_ping();
    if (w->watching) {
        loop_set(loop, &w->timer, LOOK_MS);
    }
}

void ping_watch_end(struct ping_watch *w)
{
    if (w->watching) {
        loop_unset(&w->timer);
        look(w);
        w->watching = false;
    }
}

void ping_watch_cancel(struct ping_watch *w)
{
    loop_unset(&w->timer);
    w->watching = false;
}
