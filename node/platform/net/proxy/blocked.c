#include "node/platform/net/proxy/blocked.h"

#include <stdlib.h>
#include <string.h>

#include "node/platform/net/proxy/plan.h"
#include "proto/base/check.h"

/* Columns of "show servers state" (management.txt 9.3). */
enum { SERVER_NAME = 3, OPERATIONAL_STATE = 5, LINE_SIZE = 1024 };

void blocked_init(struct blocked_set *b)
{
    *b = (struct blocked_set){.count = 0};
    FLY_CHECK(pthread_mutex_init(&b->mutex, NULL) == 0);
}

void blocked_fini(struct blocked_set *b)
{
    (void)pthread_mutex_destroy(&b->mutex);
    free(b->list);
}

static bool is_checked(const struct plan_entry *e)
{
    return e->wanted && e->told == PLAN_SERVES && e->copy.healthy && !e->copy.local &&
           !e->copy.suspected;
}

bool blocked_is_possible(const struct plan *plan)
{
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);

    for (uint32_t i = 0; i < count; i++) {
        if (is_checked(&entries[i])) {
            return true;
        }
    }
    return false;
}

static const char *column(const char *line, int number)
{
    for (; number > 0; number--) {
        line += strcspn(line, " ");
        line += *line == ' ';
    }
    return line;
}

/* NULL: the line is not about a checked replica that is down. */
static const struct plan_copy *find_failing(const struct plan *plan, const char *line)
{
    const char *name = column(line, SERVER_NAME);
    uint32_t count = 0;
    const struct plan_entry *entries = plan_entries(plan, &count);

    if (name[0] != 'c' || strncmp(column(line, OPERATIONAL_STATE), "0 ", 2) != 0) {
        return NULL;
    }
    const unsigned long server = strtoul(name + 1, NULL, 10);
    for (uint32_t i = 0; i < count; i++) {
        if (entries[i].server == server && is_checked(&entries[i])) {
            return &entries[i].copy;
        }
    }
    return NULL;
}

static int64_t failing_since(const struct blocked_set *b, uint64_t vm, int64_t now_ms)
{
    for (size_t i = 0; i < b->count; i++) {
        if (b->list[i].vm == vm) {
            return b->list[i].since_ms;
        }
    }
    return now_ms;
}

void blocked_read(struct blocked_set *b, const struct plan *plan, FILE *answer, int64_t now_ms)
{
    struct blocked_replica *list = NULL;
    size_t count = 0;
    char line[LINE_SIZE];

    while (answer != NULL && fgets(line, sizeof line, answer) != NULL) {
        const struct plan_copy *copy = find_failing(plan, line);
        if (copy != NULL) {
            const int64_t since_ms = failing_since(b, copy->vm, now_ms);
            list = reallocarray(list, count + 1, sizeof *list);
            FLY_CHECK(list != NULL);
            list[count] =
                (struct blocked_replica){.vm = copy->vm,
                                         .port = copy->tls_port != 0 ? copy->tls_port : copy->port,
                                         .since_ms = since_ms,
                                         .sure = now_ms - since_ms >= BLOCKED_SURE_MS};
            memcpy(list[count++].name, copy->name, sizeof copy->name);
        }
    }
    (void)pthread_mutex_lock(&b->mutex);
    free(b->list);
    b->list = list;
    b->count = count;
    (void)pthread_mutex_unlock(&b->mutex);
    b->due_ms = now_ms + (count > 0 ? BLOCKED_AGAIN_MS : BLOCKED_READ_MS);
}

struct blocked_replica *blocked_find(struct blocked_set *b, const char *name, size_t *count)
{
    struct blocked_replica *found = NULL;

    *count = 0;
    (void)pthread_mutex_lock(&b->mutex);
    for (size_t i = 0; i < b->count; i++) {
        if (b->list[i].sure && strcmp(b->list[i].name, name) == 0) {
            found = reallocarray(found, *count + 1, sizeof *found);
            FLY_CHECK(found != NULL);
            found[(*count)++] = b->list[i];
        }
    }
    (void)pthread_mutex_unlock(&b->mutex);
    return found;
}
