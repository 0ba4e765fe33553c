#include "dash/dash.h"

#include <pthread.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "dash/api/api.h"
#include "dash/live/state.h"
#include "dash/server.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

struct dash {
    struct dash_config config;
    char *texts[16]; /* of the config */
    uint32_t text_count;
    struct dash_state state;
    struct server *server;
    struct api *api;
    pthread_t thread;
};

static const char *text_keep(struct dash *d, const char *text)
{
    if (text == NULL) {
        return NULL;
    }
    FLY_CHECK(d->text_count < FLY_ARRAY_COUNT(d->texts));
    char *copy = strdup(text);
    FLY_CHECK(copy != NULL);
    d->texts[d->text_count++] = copy;
    return copy;
}

static void config_copy(struct dash *d, const struct dash_config *config)
{
    d->config = *config;
    d->config.host = text_keep(d, config->host);
    d->config.cert_pem = text_keep(d, config->cert_pem);
    d->config.key_pem = text_keep(d, config->key_pem);
    d->config.cert_ca_pem = text_keep(d, config->cert_ca_pem);
    d->config.node = text_keep(d, config->node == NULL ? "" : config->node);
    d->config.region = text_keep(d, config->region == NULL ? "" : config->region);
    d->config.cluster = text_keep(d, config->cluster == NULL ? "" : config->cluster);
    d->config.ui_dir = text_keep(d, config->ui_dir);
    d->config.release_dir = text_keep(d, config->release_dir);
    d->config.edges = text_keep(d, config->edges == NULL ? "" : config->edges);
    d->config.ca_pem = text_keep(d, config->ca_pem);
    d->config.autospawn = text_keep(d, config->autospawn);
    d->config.autospawn_file = text_keep(d, config->autospawn_file);
}

/* Who starts VMs by itself has nobody to tell that it may not: so it is found out at the start. */
static enum fly_status take_spawner(struct dash *d, const char *text, struct fly_error *error)
{
    const uint32_t needed = TOKEN_SCOPE_LAUNCH | TOKEN_SCOPE_READ | TOKEN_SCOPE_DESTROY;
    char token[2 * TOKEN_TEXT_MAX]; /* with what is no part of it */
    struct dash_who who = {.scopes = 0};
    char missing[TOKEN_SCOPES_TEXT_SIZE];
    int64_t now_ms = fly_clock_wall_ms();

    if (d->config.autospawn == NULL) {
        return FLY_OK;
    }
    (void)fly_copy_string(token, sizeof token, text != NULL ? text : "");
    fly_bare_token(token);
    enum fly_status status =
        token[0] == '\0'
            ? fly_error_set(error, FLY_INVALID_ARGUMENT, "the token is empty")
            : d->config.verify(d->config.user, token, strlen(token), now_ms, &who, error);
    if (status == FLY_OK && (who.scopes & TOKEN_SCOPE_LAUNCH) == 0) {
        status = fly_error_set(error, FLY_INVALID_ARGUMENT,
                               "the token lacks the launch scope: create a token with `flyrpc "
                               "token create --scope launch,read,destroy`");
    }
    if (status == FLY_OK && (who.expires_ms <= now_ms || (who.scopes & needed) != needed)) {
        /* a node must come back after a reboot, whatever became of its token */
        token_scopes_format(needed & ~who.scopes, ',', missing);
        fly_log_warn("autospawn.token", F_STR("missing", missing),
                     F_STR("expired", who.expires_ms <= now_ms ? "yes" : "no"),
                     F_STR("effect", "autospawn may fail to launch or destroy VMs"));
    }
    d->config.autospawn_token = text_keep(d, token);
    explicit_bzero(token, sizeof token);
    if (status != FLY_OK) {
        const char *file = d->config.autospawn_file;
        (void)fly_error_wrap(error, "autospawn-token-file%s%s", file != NULL ? " " : "",
                             file != NULL ? file : "");
        return FLY_INVALID_ARGUMENT;
    }
    return FLY_OK;
}

static void dash_free(struct dash *d)
{
    dash_state_fini(&d->state);
    for (uint32_t i = 0; i < d->text_count; i++) {
        explicit_bzero(d->texts[i], strlen(d->texts[i]));
        free(d->texts[i]);
    }
    explicit_bzero(&d->config.sessions, sizeof d->config.sessions);
    free(d);
}

static void *thread_main(void *user)
{
    struct dash *d = user;
    server_run(d->server, d->api);
    return NULL;
}

enum fly_status dash_create(struct dash **out, const struct dash_config *config,
                            struct fly_error *error)
{
    FLY_CHECK(config->verify != NULL && sodium_init() >= 0);
    struct dash *d = calloc(1, sizeof *d);
    FLY_CHECK(d != NULL);
    uint64_t seed = 0;
    randombytes_buf(&seed, sizeof seed);
    config_copy(d, config);
    dash_state_init(&d->state, config->machines_max, seed);
    enum fly_status status = take_spawner(d, config->autospawn_token, error);
    if (status == FLY_OK) {
        status = server_create(&d->server, &d->config, &d->state, error);
        d->config.sessions.ended = (struct fly_bytes){0}; /* the caller's */
    }
    if (status != FLY_OK) {
        dash_free(d);
        return status;
    }
    d->api = api_create(&d->config, &d->state, d->server);
    FLY_CHECK(pthread_create(&d->thread, NULL, thread_main, d) == 0);
    *out = d;
    return FLY_OK;
}

uint16_t dash_port(const struct dash *d)
{
    return server_port(d->server);
}

void dash_destroy(struct dash *d)
{
    if (d == NULL) {
        return;
    }
    server_stop(d->server);
    pthread_join(d->thread, NULL);
    server_destroy(d->server);
    dash_free(d);
}

struct dash_state *dash_state(struct dash *d)
{
    return &d->state;
}

/* --- feeding: the lock, one change, and a wake-up --- */

static struct picture *enter(struct dash *d)
{
    dash_state_enter(&d->state);
    return d->state.picture;
}

static void leave(struct dash *d)
{
    pthread_mutex_unlock(&d->state.lock);
    server_wake(d->server);
}

void dash_put_region(struct dash *d, const struct picture_region *region)
{
    uint16_t index = 0;
    picture_put_region(enter(d), region, &index);
    leave(d);
}

void dash_event(struct dash *d, const struct event *event)
{
    enter(d);
    dash_state_event(&d->state, event);
    leave(d);
}

void dash_snapshot_begin(struct dash *d, uint32_t slice)
{
    picture_snapshot_begin(enter(d), slice);
    leave(d);
}

void dash_snapshot_put(struct dash *d, uint32_t slice, const struct picture_machine *m,
                       const char *region)
{
    picture_snapshot_put(enter(d), slice, m, region); /* a refusal is counted there */
    leave(d);
}

void dash_snapshot_end(struct dash *d, uint32_t slice, uint64_t incarnation)
{
    picture_snapshot_end(enter(d), slice, incarnation);
    leave(d);
}

void dash_drop_slice(struct dash *d, uint32_t slice)
{
    enter(d);
    dash_state_forget(&d->state, slice);
    leave(d);
}

/* Told often and mostly no news: whoever looks is woken only by a region that turned stale. */
void dash_hear(struct dash *d, uint32_t slice, int64_t stale_ms)
{
    struct picture *picture = enter(d);
    dash_state_hear(&d->state, slice, stale_ms, fly_clock_boot_ms());
    bool news = picture_has_dirty(picture);
    pthread_mutex_unlock(&d->state.lock);
    if (news) {
        server_wake(d->server);
    }
}

void dash_withhold(struct dash *d, uint32_t slice, const char *name, bool withheld)
{
    picture_withhold(enter(d), slice, name, withheld);
    pthread_mutex_unlock(&d->state.lock);
}

void dash_set_members(struct dash *d, const struct dash_member *members, size_t count)
{
    enter(d);
    bool news = dash_state_members(&d->state, members, count);
    pthread_mutex_unlock(&d->state.lock);
    if (news) {
        server_wake(d->server);
    }
}

void dash_set_hosts(struct dash *d, const struct host_facts *hosts, uint32_t count)
{
    FLY_CHECK(count <= HOST_FACTS_MAX);
    enter(d);
    dash_state_hosts(&d->state, hosts, count);
    pthread_mutex_unlock(&d->state.lock);
}

void dash_set_cordons(struct dash *d, struct dash_cordons cordons)
{
    dash_cordons_sort(&cordons);
    enter(d);
    free(d->state.cordons.all);
    d->state.cordons = cordons;
    pthread_mutex_unlock(&d->state.lock);
}

void dash_set_edges(struct dash *d, const char *edges)
{
    api_set_edges(d->api, edges);
}

struct dash_counters dash_counters(struct dash *d)
{
    return server_counters(d->server);
}
