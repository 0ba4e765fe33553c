#include "dash/api/autospawn_run.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/lib/output/text.h"
#include "dash/api/autospawn.h"
#include "dash/api/task.h"
#include "fly/v1/edge.rpc.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum {
    REGIONS_MAX = 64,
    ADOPT_AGAIN_MS = 30000,
    REGIONS_KNOWN_MS = 1000, /* so long after the start it knows those of its node */
};

#define NAME_PREFIX "auto-"
#define VM_CORES 1
#define VM_MEMORY_BYTES UINT64_C(512000000)

struct api_spawner {
    struct api *api;
    struct autospawn machine;
    struct fly_rng rng;
    char regions[REGIONS_MAX][EVENT_REGION_SIZE];
    uint32_t region_count;
    /* VMs of an earlier life of this dash are looked for first */
    bool adopted;
    bool adopting;
    int64_t adopt_ms;
    int64_t look_ms; /* for regions that are not known; 0: they were looked for */
    char said[REGIONS_MAX][RPC_TEXT_SIZE]; /* why the last launch there failed, or "" */
};

static bool take_regions(struct api_spawner *s, const char *list)
{
    while (*list != '\0') {
        size_t size = strcspn(list, ", ");
        if (size > 0 && size < EVENT_REGION_SIZE && s->region_count < REGIONS_MAX) {
            char *code = s->regions[s->region_count++];
            for (size_t i = 0; i < size; i++) {
                code[i] = list[i] >= 'a' && list[i] <= 'z' ? (char)(list[i] - 'a' + 'A') : list[i];
            }
        }
        list += size + (list[size] != '\0' ? 1 : 0);
    }
    return s->region_count > 0;
}

struct api_spawner *api_spawner_create(struct api *api, uint64_t seed)
{
    struct api_spawner *s = NULL;

    if (api->config->autospawn_token == NULL) {
        return NULL;
    }
    s = calloc(1, sizeof *s);
    FLY_CHECK(s != NULL);
    s->api = api;
    if (!take_regions(s, api->config->autospawn)) {
        free(s);
        return NULL;
    }
    autospawn_init(&s->machine, s->region_count, seed);
    fly_rng_seed(&s->rng, seed + 1);
    s->look_ms = fly_clock_boot_ms() + REGIONS_KNOWN_MS;
    return s;
}

void api_spawner_destroy(struct api_spawner *s)
{
    free(s);
}

/* Once for each reason: it is tried again every minute. */
static void tell_failure(struct api_spawner *s, const struct task *task, bool good)
{
    const struct failure *failure = task->launched ? &task->result.failure : &task->failure;
    const char *why = good ? "" : failure->message;
    uint32_t i = 0;

    while (strcmp(s->regions[i], task->first.region) != 0) {
        i++; /* it is one of them */
    }
    if (!good && !task->stopped && strcmp(why, s->said[i]) != 0) {
        fly_log_warn("autospawn.failed", F_STR("region", task->first.region), F_STR("error", why),
                     F_STR("hint", failure->hint));
    }
    (void)fly_copy_string(s->said[i], sizeof s->said[i], why);
}

static void launch_ended(struct task *task)
{
    struct api_spawner *s = task->user;
    bool good = task->launched && task->result.end == OUTCOME_OK;

    tell_failure(s, task, good);
    autospawn_launched(&s->machine, fly_clock_boot_ms(),
                       good ? task->result.launched->vm->id : NULL);
    if (task->launched && task->result.end == OUTCOME_UNKNOWN) {
        s->adopted = false; /* it may be there: it is looked for by its name */
    }
    task_destroy(task);
}

static void launch(struct api_spawner *s, uint32_t region)
{
    struct task *task = task_create_launch(s->api, s->api->config->autospawn_token, launch_ended);
    char code[EVENT_REGION_SIZE];

    (void)fly_copy_string(code, sizeof code, s->regions[region]);
    (void)fly_copy_string(task->first.region, sizeof task->first.region, code);
    for (char *c = code; *c != '\0'; c++) {
        *c = *c >= 'A' && *c <= 'Z' ? (char)(*c - 'A' + 'a') : *c;
    }
    (void)snprintf(task->first.name, sizeof task->first.name, NAME_PREFIX "%s-%04x", code,
                   (unsigned)fly_rng_below(&s->rng, 1 << 16));
    task->first.cores = VM_CORES;
    task->first.memory_bytes = VM_MEMORY_BYTES;
    task->user = s;
    if (!task_submit(task)) {
        autospawn_launched(&s->machine, fly_clock_boot_ms(), NULL);
        task_destroy(task);
    }
}

static void destroy_ended(struct task *task)
{
    struct api_spawner *s = task->user;
    bool gone = task->status == FLY_OK || task->status == FLY_NOT_FOUND;

    autospawn_destroyed(&s->machine, fly_clock_boot_ms(),
                        ((const Fly__V1__DestroyRequest *)task->request)->vm, gone);
    task_destroy(task);
}

static void destroy(struct api_spawner *s, const char *vm)
{
    Fly__V1__DestroyRequest request = FLY__V1__DESTROY_REQUEST__INIT;

    request.vm = (char *)(uintptr_t)vm;
    struct task *task = task_create(s->api, s->api->config->autospawn_token, &rpc_edge_destroy,
                                    &request.base, destroy_ended);
    task->user = s;
    if (!task_submit(task)) {
        autospawn_destroyed(&s->machine, fly_clock_boot_ms(), vm, false);
        task_destroy(task);
    }
}

/* --- those of an earlier life --- */

static void adopt_from(struct api_spawner *s, uint64_t after);

static void adopt_ended(struct task *task)
{
    struct api_spawner *s = task->user;
    uint64_t next = 0;

    s->adopting = false;
    s->adopted = task->status == FLY_OK;
    if (task->status == FLY_OK) {
        const Fly__V1__ListReply *page = (const Fly__V1__ListReply *)task->reply.message;
        for (size_t i = 0; i < page->n_vms; i++) {
            autospawn_adopt(&s->machine, fly_clock_boot_ms(), page->vms[i]->id);
        }
        next = page->next > ((const Fly__V1__ListRequest *)task->request)->after ? page->next : 0;
    }
    if (next != 0 && !task->stopped) {
        adopt_from(s, next);
    }
    task_destroy(task);
}

/* A page of those that are its own, by their names and the token's subject. */
static void adopt_from(struct api_spawner *s, uint64_t after)
{
    const struct dash_config *config = s->api->config;
    const char *token = config->autospawn_token;
    struct dash_who who = {.subject = ""};
    struct fly_error error = {0};

    s->adopt_ms = fly_clock_boot_ms() + ADOPT_AGAIN_MS;
    if (config->verify(config->user, token, strlen(token), fly_clock_wall_ms(), &who, &error) !=
        FLY_OK) {
        return;
    }
    Fly__V1__ListRequest request = FLY__V1__LIST_REQUEST__INIT;
    char prefix[] = NAME_PREFIX;
    request.name_prefix = prefix;
    request.subject = who.subject;
    request.after = after;
    request.limit = API_PAGE_MAX;
    struct task *task = task_create(s->api, token, &rpc_edge_list, &request.base, adopt_ended);
    task->user = s;
    s->adopting = true;
    if (!task_submit(task)) {
        s->adopting = false;
        task_destroy(task);
    }
}

/* --- regions that nobody knows --- */

static void tell_unknown(const char *code, const struct picture_region *regions, uint32_t count)
{
    char words[FLY_ERROR_TEXT_SIZE];
    const struct picture_region *near = NULL;
    size_t least = SIZE_MAX;

    for (uint32_t i = 0; i < count; i++) {
        const char *const names[] = {regions[i].code, regions[i].city};
        const char *name = text_nearest(code, names, FLY_ARRAY_COUNT(names));
        size_t distance = name != NULL ? text_distance(code, name) : SIZE_MAX;
        if (distance < least) {
            least = distance;
            near = &regions[i];
        }
    }
    if (near != NULL) {
        (void)snprintf(words, sizeof words, "unknown region %s; did you mean %s (%s)?", code,
                       near->code, near->city[0] != '\0' ? near->city : near->code);
    } else {
        (void)snprintf(words, sizeof words, "unknown region %s; list regions with `flyrpc regions`",
                       code);
    }
    fly_log_warn("autospawn.region_unknown", F_STR("region", code), F_STR("error", words));
}

/* Once. Others may still bring such a region: then VMs start there too. */
static void look_for_regions(struct api_spawner *s)
{
    struct dash_state *state = s->api->state;
    struct picture_region *copies = calloc(PICTURE_REGIONS_MAX, sizeof *copies);

    FLY_CHECK(copies != NULL);
    (void)pthread_mutex_lock(&state->lock);
    uint32_t count = picture_region_count(state->picture);
    for (uint32_t i = 0; i < count; i++) {
        copies[i] = *picture_region_at(state->picture, i);
    }
    (void)pthread_mutex_unlock(&state->lock);
    for (uint32_t n = 0; n < s->region_count; n++) {
        uint32_t i = 0;
        while (i < count && strcasecmp(copies[i].code, s->regions[n]) != 0) {
            i++;
        }
        if (i == count) {
            tell_unknown(s->regions[n], copies, count);
        }
    }
    free(copies);
}

void api_spawner_tick(struct api_spawner *s)
{
    int64_t now_ms = fly_clock_boot_ms();
    uint32_t browsers = server_counters(s->api->server).browsers;
    struct autospawn_todo todo = {.destroy = NULL};

    if (s->look_ms != 0 && now_ms >= s->look_ms) {
        s->look_ms = 0;
        look_for_regions(s);
    }
    if (!s->adopted && !s->adopting && now_ms >= s->adopt_ms) {
        adopt_from(s, 0);
    }
    do {
        todo = autospawn_tick(&s->machine, now_ms, browsers);
        if (todo.destroy != NULL) {
            destroy(s, todo.destroy);
        }
        if (todo.launch) {
            launch(s, todo.region);
        }
    } while (todo.destroy != NULL || todo.launch);
}
