#include "node/platform/net/proxy/traffic.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/platform/net/proxy/plan.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

/* Columns of the statistics (management.txt 9.1). */
enum { HRSP_1XX = 39, HRSP_4XX = 42, HRSP_5XX = 43, HRSP_OTHER = 44, CLI_ABRT = 49 };
enum { ACT = 19, RTIME = 60, DCON = 81, RTIME_MAX = 92 };
/* HAProxy has at least 1,024 backends, so a few are cheaper to ask for one by one. */
enum { SINGLE_MAX = 400 };

void traffic_log_init(struct traffic_log *log)
{
    *log = (struct traffic_log){.count = 0};
    FLY_CHECK(pthread_mutex_init(&log->mutex, NULL) == 0);
}

void traffic_log_fini(struct traffic_log *log)
{
    (void)pthread_mutex_destroy(&log->mutex);
    free(log->items);
}

void traffic_log_add(struct traffic_log *log, const struct traffic *traffic)
{
    (void)pthread_mutex_lock(&log->mutex);
    if (log->count < PLAN_NAMES_MAX) {
        log->items = reallocarray(log->items, log->count + 1, sizeof *traffic);
        FLY_CHECK(log->items != NULL);
        log->items[log->count++] = *traffic;
    }
    (void)pthread_mutex_unlock(&log->mutex);
}

void traffic_log_take(struct traffic_log *log, traffic_fn *each, void *user)
{
    (void)pthread_mutex_lock(&log->mutex);
    for (size_t i = 0; i < log->count; i++) {
        each(user, &log->items[i]);
    }
    log->count = 0;
    (void)pthread_mutex_unlock(&log->mutex);
}

char *traffic_commands(const struct plan *plan)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);

    FLY_CHECK(out != NULL);
    (void)fprintf(out, "show stat -1 %d -1;", plan->backend_count > SINGLE_MAX ? 3 : 1);
    for (uint32_t i = 0; plan->backend_count <= SINGLE_MAX && i < plan->backend_count; i++) {
        if (plan->backends[i].name[0] != '\0') {
            (void)fprintf(out, "show stat b%u 2 -1;", i);
        }
    }
    (void)fputs("clear counters all\n", out);
    FLY_CHECK(fclose(out) == 0);
    return text;
}

static uint64_t column(const char *line, int number)
{
    for (; line != NULL && number > 0; number--) {
        line = strchr(line, ',');
        line = line != NULL ? line + 1 : NULL;
    }
    return line != NULL ? strtoull(line, NULL, 10) : 0;
}

bool traffic_parse(const struct plan *plan, const char *line, struct traffic *out,
                   uint64_t *refused)
{
    char *end = NULL;
    const unsigned long backend = line[0] == 'b' ? strtoul(line + 1, &end, 10) : 0;

    if (strncmp(line + strcspn(line, ","), ",FRONTEND,", 10) == 0) {
        *refused += column(line, DCON);
    }
    if (end == NULL || strncmp(end, ",BACKEND,", 9) != 0 || backend >= plan->backend_count) {
        return false;
    }
    /* HAProxy counts an abort before the response as a 4xx too, unlike an abort of a stream. */
    const uint64_t aborts = column(line, CLI_ABRT);
    const uint64_t rejections = column(line, HRSP_4XX);
    *out = (struct traffic){.errors = column(line, HRSP_5XX),
                            .abandoned = aborts < rejections ? aborts : rejections,
                            .unserved = column(line, ACT) == 0,
                            .latency_max_ms = column(line, RTIME_MAX)};
    for (int i = HRSP_1XX; i <= HRSP_OTHER; i++) {
        out->requests += column(line, i);
    }
    out->latency_sum_ms = out->requests * column(line, RTIME);
    (void)fly_copy_string(out->name, sizeof out->name, plan->backends[backend].name);
    (void)fly_copy_string(out->subject, sizeof out->subject, plan->backends[backend].subject);
    return out->requests > 0 && out->name[0] != '\0';
}
