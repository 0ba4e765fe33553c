#include "dash/server.h"

#include <dlfcn.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "dash/http/intake.h"
#include "dash/http/server_internal.h"
#include "dash/http/server_socket.h"
#include "dash/http/tls.h"
#include "dash/http/websocket.h"
#include "dash/live/live.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/descriptors.h"
#include "proto/base/log.h"

enum {
    ACCEPTS_A_TURN = 64,
    FILES_LOOKUP_MAX = 1 << 18, /* libwebsockets' table by descriptor: 8 bytes each */
    DESTROY_STEPS_MAX = 8,
    DESTROY_TURNS = 4,
};

static const struct lws_protocols protocols[] = {
    {.name = "fly",
     .callback = server_callback,
     .per_session_data_size = sizeof(struct server_peer),
     .rx_buffer_size = 1024,
     /* else a write is cut at rx_buffer_size, and its rest copied */
     .tx_packet_size = SERVER_CHUNK_BYTES + LWS_PRE},
    {.name = NULL},
};

static void emit_log(int level, const char *line)
{
    char text[200];
    if (strstr(line, "calling service") != NULL) {
        return; /* it says so of each connection that begins with bytes */
    }
    size_t size = strcspn(line, "\n");
    size = size < sizeof text ? size : sizeof text - 1;
    memcpy(text, line, size);
    text[size] = '\0';
    if (level == LLL_ERR) {
        fly_log_error("dash.lws", F_STR("text", text));
    } else {
        fly_log_warn("dash.lws", F_STR("text", text));
    }
}

/* --- the loop's turns --- */

static bool is_full(const struct server *server)
{
    return server->connections >= server->connections_max ||
           (server->tls != NULL && tls_count(server->tls) >= server->connections_max);
}

static void on_accept(uv_poll_t *poll, int status, int events)
{
    (void)status;
    (void)events;
    struct server *server = poll->data;
    for (int i = 0; i < ACCEPTS_A_TURN; i++) {
        char remote[HTTP_REMOTE_SIZE];
        int fd = server_socket_accept(server->listen_fd, remote);
        if (fd < 0) {
            /* Out of descriptors or memory: who waits would wake this loop for ever. on_second
             * listens again. */
            if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
                uv_poll_stop(&server->listen);
            }
            return;
        }
        if (is_full(server)) {
            intake_evict(server);
        }
        if (is_full(server) || !descriptors_spare(fd) || server->closing) {
            atomic_fetch_add(&server->refused, 1);
            close(fd);
            continue;
        }
        const bool local = server_socket_is_local(fd, remote);
        fd = server->tls == NULL ? fd : tls_open(server->tls, fd);
        if (fd >= 0) {
            intake_open(server, fd, remote, local);
        }
    }
}

static void listen_on(struct server *server)
{
    if (!uv_is_active((uv_handle_t *)&server->listen)) {
        FLY_CHECK(uv_poll_start(&server->listen, UV_READABLE, on_accept) == 0);
    }
}

static void stop_begin(struct server *server)
{
    server->closing = true;
    uv_poll_stop(&server->listen);
    intake_close_idle(server);
    /* Its threads end here, while calls that wait can still be answered. */
    api_destroy(server->api);
    server_drain(server);
    server->api = NULL;
    live_goodbye(server->live);
    server_end(server);
}

static void on_wake(uv_async_t *wake)
{
    struct server *server = wake->data;
    atomic_store(&server->woken, false);
    server_drain(server);
    if (atomic_load(&server->stopping) && !server->closing) {
        stop_begin(server);
    }
    if (!server->closing) {
        live_wake(server->live);
    }
}

static void on_second(uv_timer_t *timer)
{
    struct server *server = timer->data;
    int64_t wall_ms = fly_clock_wall_ms();
    server_http_tick(server, server_now_ms(server));
    websockets_tick(server, wall_ms);
    intake_tick(server, server_now_ms(server));
    if (server->tls != NULL) {
        tls_tick(server->tls);
    }
    if (!server->closing) {
        listen_on(server);
        live_second(server->live, wall_ms);
    }
}

/* --- beginning --- */

static void loop_init(struct server *server)
{
    FLY_CHECK(uv_loop_init(&server->loop) == 0);
    FLY_CHECK(uv_async_init(&server->loop, &server->wake, on_wake) == 0);
    FLY_CHECK(uv_timer_init(&server->loop, &server->second) == 0);
    FLY_CHECK(uv_timer_init(&server->loop, &server->flush) == 0);
    FLY_CHECK(uv_timer_init(&server->loop, &server->stop) == 0);
    FLY_CHECK(uv_poll_init(&server->loop, &server->listen, server->listen_fd) == 0);
    server->wake.data = server;
    server->second.data = server;
    server->flush.data = server;
    server->stop.data = server;
    server->listen.data = server;
}

#ifdef LWS_WITH_EVLIB_PLUGINS
/* Replaces the function with which libwebsockets finds its libuv plugin, so that it looks beside
 * the library that is loaded. The Debian package has private copies of both, and the system's
 * plugin may be missing or belong to another version. */
int lws_plugins_init(struct lws_plugin **pplugin, const char *const *d, const char *_class,
                     const char *filter, each_plugin_cb_t each, void *each_user)
{
    void *function = dlsym(RTLD_NEXT, "lws_plugins_init");
    __typeof__(lws_plugins_init) *original = NULL;
    char path[PATH_MAX];
    Dl_info library;

    (void)d;
    FLY_CHECK(function != NULL && dladdr(function, &library) != 0);
    memcpy(&original, &function, sizeof function);
    (void)snprintf(path, sizeof path, "%s", library.dli_fname);
    const char *const directories[] = {dirname(path), NULL};
    return original(pplugin, directories, _class, filter, each, each_user);
}
#endif

static enum fly_status context_create(struct server *server, struct fly_error *error)
{
    void *loops[] = {&server->loop};
    struct lws_context_creation_info info;
    memset(&info, 0, sizeof info);
    info.port = CONTEXT_PORT_NO_LISTEN_SERVER;
    info.protocols = protocols;
    info.vhost_name = "dash";
    info.user = server;
    info.foreign_loops = loops;
    info.pcontext = &server->context;
    info.options = LWS_SERVER_OPTION_LIBUV | LWS_SERVER_OPTION_UV_NO_SIGSEGV_SIGFPE_SPIN |
                   LWS_SERVER_OPTION_DISABLE_OS_CA_CERTS | LWS_SERVER_OPTION_NO_LWS_SYSTEM_STATES |
                   LWS_SERVER_OPTION_EXPLICIT_VHOSTS;
    info.gid = (__typeof__(info.gid))-1; /* an int up to libwebsockets 4.1 */
    info.uid = (__typeof__(info.uid))-1;
    info.count_threads = 1;
    info.timeout_secs = SERVER_REQUEST_MS / 1000;
    info.timeout_secs_ah_idle = SERVER_REQUEST_MS / 1000;
    info.max_http_header_pool = DASH_CONNECTIONS_MAX; /* no request waits for its turn */
    struct rlimit files = {0};
    /* Its table is as long as the limit; where there is none, it searches a short one. */
    if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur > FILES_LOOKUP_MAX) {
        info.fd_limit_per_thread = DASH_CONNECTIONS_MAX + 64;
    }
    lws_set_log_level(LLL_ERR | LLL_WARN, emit_log);
    server->context = lws_create_context(&info);
    if (server->context == NULL) {
        return fly_error_set(error, FLY_INTERNAL,
                             "dash: cannot start libwebsockets: check that its libuv plugin "
                             "(libwebsockets-evlib-uv) is installed");
    }
    server->vhost = lws_create_vhost(server->context, &info);
    FLY_CHECK(server->vhost != NULL);
    return FLY_OK;
}

static void secrets_init(struct server *server)
{
    const struct dash_sessions *sessions = &server->config->sessions;
    uint8_t address_key[TOKEN_HASH_KEY_SIZE];
    randombytes_buf(address_key, sizeof address_key);
    void *memory = calloc(1, signin_size());
    FLY_CHECK(memory != NULL);
    server->signin = signin_init(memory, sessions->key, address_key);
    server->signouts = server_signouts_create(server);
    if (sessions->ended.size > 0 && !signin_decode(server->signin, sessions->ended)) {
        server_sign_out_all(server);
        fly_log_warn("dash.signouts_damaged",
                     F_STR("effect", "all users were signed out and must sign in again"));
    }
    randombytes_buf(&server->boot, sizeof server->boot);
}

enum fly_status server_create(struct server **out, const struct dash_config *config,
                              struct dash_state *state, struct fly_error *error)
{
    if ((config->cert_pem == NULL) != (config->key_pem == NULL)) {
        return fly_error_set(error, FLY_INVALID_ARGUMENT,
                             "dash: the certificate and key must be given together");
    }
    FLY_CHECK(sodium_init() >= 0);
    struct server *server = calloc(1, sizeof *server);
    FLY_CHECK(server != NULL);
    server->config = config;
    server->state = state;
    server->connections_max =
        config->connections_max > 0 && config->connections_max < DASH_CONNECTIONS_MAX
            ? config->connections_max
            : DASH_CONNECTIONS_MAX;
    fly_list_init(&server->jobs);
    fly_list_init(&server->calls);
    fly_list_init(&server->websockets);
    fly_list_init(&server->arrivals);
    fly_list_init(&server->idle);
    server->serve = server_serve;
    FLY_CHECK(pthread_mutex_init(&server->jobs_lock, NULL) == 0);
    enum fly_status status =
        server_socket_listen(config->host, config->port, &server->listen_fd, &server->port, error);
    if (status == FLY_OK) {
        status = assets_create(&server->assets, config->ui_dir, error);
        if (status != FLY_OK) {
            close(server->listen_fd);
        }
    }
    if (status != FLY_OK) {
        pthread_mutex_destroy(&server->jobs_lock);
        free(server);
        return status;
    }
    loop_init(server);
    secrets_init(server);
    server->live = live_create(server);
    if (config->cert_pem != NULL) {
        status = tls_create(&server->tls, &server->loop, config->cert_pem, config->key_pem, error);
    }
    status = status == FLY_OK ? context_create(server, error) : status;
    if (status != FLY_OK) {
        server_destroy(server);
        return status;
    }
    *out = server;
    return FLY_OK;
}

uint16_t server_port(const struct server *server)
{
    return server->port;
}

void server_run(struct server *server, struct api *api)
{
    server->api = api;
    uv_timer_start(&server->second, on_second, 1000, 1000);
    listen_on(server);
    uv_update_time(&server->loop);
    uv_run(&server->loop, UV_RUN_DEFAULT);
}

void server_stop(struct server *server)
{
    atomic_store(&server->stopping, true);
    uv_async_send(&server->wake);
}

void server_destroy(struct server *server)
{
    if (server == NULL) {
        return;
    }
    server->closing = true;
    intake_close(server);
    server_http_close(server);
    uv_close((uv_handle_t *)&server->second, NULL);
    uv_close((uv_handle_t *)&server->flush, NULL);
    uv_close((uv_handle_t *)&server->stop, NULL);
    uv_close((uv_handle_t *)&server->listen, NULL);
    /* With a loop that is not its own libwebsockets ends in steps: the first call closes what it
     * has, turns of the loop run the closing, the next call frees. It writes NULL through pcontext
     * then. */
    for (int i = 0; i < DESTROY_STEPS_MAX && server->context != NULL; i++) {
        lws_context_destroy(server->context);
        for (int turn = 0; turn < DESTROY_TURNS; turn++) {
            uv_run(&server->loop, UV_RUN_NOWAIT);
        }
    }
    FLY_CHECK(server->context == NULL);
    tls_destroy(server->tls);
    uv_close((uv_handle_t *)&server->wake, NULL);
    uv_run(&server->loop, UV_RUN_DEFAULT);
    FLY_CHECK(uv_loop_close(&server->loop) == 0);
    close(server->listen_fd);
    FLY_CHECK(fly_list_empty(&server->calls) && fly_list_empty(&server->websockets));
    live_destroy(server->live);
    server_bytes_drop(server->fleet);
    server_bytes_drop(server->fleet_gzip);
    assets_destroy(server->assets);
    signin_fini(server->signin);
    free(server->signin);
    free(server->signouts);
    pthread_mutex_destroy(&server->jobs_lock);
    free(server);
}
