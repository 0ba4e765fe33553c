/*
 * haproxy_parts - the insides of haproxy: haproxy.c (the thread), haproxy_run.c (the process),
 * haproxy_address.c (who else listens), haproxy_silent.c (hosts that stop answering),
 * haproxy_check.c (whether it answers), haproxy_listen.c (its addresses), haproxy_file.c,
 * haproxy_backends.c and haproxy_hosts.c (what it begins with) and haproxy_tell.c (its runtime
 * socket).
 */
#ifndef FLY_NODE_NET_PROXY_HAPROXY_PARTS_H
#define FLY_NODE_NET_PROXY_HAPROXY_PARTS_H

#include <stdio.h>
#include <sys/types.h>

#include "node/platform/net/proxy/haproxy.h"
#include "node/platform/net/proxy/plan.h"

/* Under this name every HAProxy of a cluster tells the cluster's id. */
#define HAPROXY_OWN_NAME "flylight.localhost"

/* A server's name has its number, a key, and "r" for HTTP/1.1 or "h" for HTTP/2. The host of the
 * VM routes by the key, which is the host port, or "VM.PORT" for PLAN_HOST_ROUTER. For PLAN_SOCKET
 * the key is the socket's name. */
enum { HAPROXY_SERVER_NAME_SIZE = 40 };
void haproxy_server_name(uint32_t number, const struct plan_copy *copy,
                         char out[static HAPROXY_SERVER_NAME_SIZE]);

/* Leads from such a key to "ADDRESS:PORT:web" or "ADDRESS:PORT:other" in the router. */
#define HAPROXY_REPLICAS_MAP "replicas.map"

/* Includes the TLS handshake. The handshakes of a burst share the CPU and finish together, so a
 * short timeout would end and repeat all of them. haproxy_silent.c notices a dead host sooner. */
enum { HAPROXY_CONNECT_MS = 15000 };

/* Begins to connect to a host of the plan, without waiting. -1: errno. */
int haproxy_dial(const char *host, uint16_t port);
/* Returns 0, or the errno of bind(). */
int haproxy_try_bind(const struct config_address *at);
/* False: somebody listens there. */
bool haproxy_can_bind(const struct config_address *at);
/* It is the HAProxy of another node of this cluster. */
bool haproxy_is_ours(const struct config_address *at, const char *cluster);

/* Creates and opens DIR/names, which is `dir` in all that follows. -1: errno. */
int haproxy_open_directory(const char *dir);

struct haproxy_listeners {
    struct config_address addresses[3];
    size_t count;
    uint16_t lan_port; /* as haproxy_lan_port */
    int http_error;    /* as haproxy_http_error; for other nodes: of the configured port */
    bool overlaps;     /* the running HAProxy has one of the ports at another address */
};
/* `takes_over`: a running HAProxy will hand its sockets to the new one. */
void haproxy_choose_listeners(const struct haproxy_config *config, int dir, bool takes_over,
                              struct haproxy_listeners *out);
/* The port for other nodes in the last configuration; 0: none. */
uint16_t haproxy_bound_hosts_port(const struct haproxy_config *config, int dir);
/* The TLS listeners for other nodes, of which they use the first. If another program has the
 * configured port, a spare port takes its place. */
void haproxy_choose_hosts(const struct haproxy_config *config, int dir, bool takes_over,
                          struct haproxy_listeners *out);
/* Whether a better port than the first of `chosen` has become free. */
bool haproxy_can_improve_hosts(const struct haproxy_config *config,
                               const struct haproxy_listeners *chosen);
/* Whether the last configuration that was written has this address. An empty host matches any. */
bool haproxy_was_bound(int dir, const struct config_address *at);

/* What differs between the processes that one node starts. */
enum { HAPROXY_SOCKET_SIZE = 32 };
struct haproxy_layout {
    /* The runtime socket begins with a name that no other has had: it would inherit that of the
     * HAProxy that it takes over, which still listens there. */
    char socket[HAPROXY_SOCKET_SIZE];
    uint32_t backends; /* HAProxy cannot add one while it runs */
    struct haproxy_listeners listeners;
    struct haproxy_listeners hosts;
    struct domain_proxy *domains;
    char *replicas; /* the text of HAPROXY_REPLICAS_MAP; NULL: not known yet */
    bool takes_over;
};
/* Writes all that a new HAProxy reads. */
enum fly_status haproxy_write(const struct haproxy_config *config, int dir, const struct plan *plan,
                              const struct haproxy_layout *layout, struct fly_error *error);
/* NULL: errno. */
FILE *haproxy_begin_file(int dir, const char *name);
/* Closes the file, which may be NULL. Returns whether all of it was written. */
bool haproxy_end_file(FILE *file);
bool haproxy_write_text(int dir, const char *name, const char *text);

#define HAPROXY_SCRIPT "streams.lua"
#define HAPROXY_NODE_SOCKET "node.sock"
#define HAPROXY_ERROR_PAGES                                                                        \
    "  http-error status 502 content-type text/html file 503.html\n"                               \
    "  http-error status 503 content-type text/html file 503.html\n"                               \
    "  http-error status 504 content-type text/html file 503.html\n"

/* Each pair writes sections of the configuration, and the files that those sections name. */
void haproxy_put_backends(FILE *file, const struct plan *plan, const struct haproxy_layout *layout);
bool haproxy_write_backends(int dir, const struct plan *plan);
/* Follows "frontend hosts" and its addresses. */
void haproxy_put_hosts(FILE *file, const struct haproxy_config *config);
bool haproxy_write_hosts(int dir, const struct haproxy_layout *layout);
/* Gives the running HAProxy layout->replicas. False: it has not taken the map. */
bool haproxy_tell_hosts(int dir, const struct haproxy_layout *layout);

/* Whether it serves; from then on its socket is the one that the next two use. */
bool haproxy_is_ready(int dir, const char *socket);
/* A node can stop after it starts HAProxy and before haproxy_is_ready renames the socket. This
 * renames that socket, so that haproxy_find returns the process which has the addresses. */
void haproxy_adopt_unconfirmed(int dir);

/* A copy's address and settings, as a configuration and "add server" have them. */
enum { HAPROXY_SERVER_SIZE = 320 };
void haproxy_server(const struct plan_copy *copy, char out[static HAPROXY_SERVER_SIZE]);

/* The HAProxy that listens on the runtime socket; 0: none. */
pid_t haproxy_find(int dir);
/* A frontend refuses connections beyond this number. */
uint32_t haproxy_connections_max(void);
/* Adds the requests of each name since the last call. Returns how many connections the process
 * has refused in that time. */
uint64_t haproxy_read_traffic(int dir, const struct plan *plan, struct traffic_log *log);
/* Reads the results of HAProxy's checks if that is due. Returns when it is due next. */
int64_t haproxy_read_checks(int dir, const struct plan *plan, struct blocked_set *b,
                            int64_t now_ms);
/* Checks that HAProxy answers, if that is due. Returns `due_ms`, or the earlier time of a repeat.
 */
int64_t haproxy_check(const struct haproxy_config *config, int dir, enum haproxy_state state,
                      struct blocked_set *b, int64_t due_ms);
/* Sends a command to the runtime socket. False: no answer. */
enum { HAPROXY_ANSWER_SIZE = 8192 };
bool haproxy_ask(int dir, const char *command, char answer[static HAPROXY_ANSWER_SIZE]);
/* Requests see either the old map or the new one. False: HAProxy has not done it. */
bool haproxy_replace_map(int dir, const char *name, const char *text);
/* False: it has not done it. */
bool haproxy_tell(int dir, const struct plan_step *step);
/* Marks a replica as down until its next successful check. `aborts`: also ends its requests. False:
 * HAProxy does not answer. */
bool haproxy_give_up(int dir, const struct plan_entry *entry, bool aborts);

enum { SILENT_HOSTS_MAX = 64 }; /* any others are left to HAProxy's checks */
struct silent_host {
    char host[PLAN_HOST_SIZE];
    uint16_t port;
    uint32_t rtt_ms;
    enum { SILENT_RESTS, SILENT_PROBES, SILENT_AVOIDED } stage;
    int64_t due_ms; /* the end of the stage */
    int fd;         /* the probe; -1: none */
    bool suspected;
    bool was_silent; /* at the previous probe */
};
/* Starts as all zero. */
struct silent_hosts {
    struct silent_host hosts[SILENT_HOSTS_MAX];
    size_t count;
};
/* Probes the suspected hosts of the plan. Returns when to call it again, or INT64_MAX. */
int64_t haproxy_watch_silent(struct silent_hosts *s, const struct plan *plan, int dir,
                             int64_t now_ms);
void haproxy_forget_silent(struct silent_hosts *s);

/* A process of ours; all zero: none. */
struct haproxy_process {
    pid_t pid;
    int fd;       /* readable when it has ended */
    pid_t guard;  /* ends it when this node has gone, however that went */
    int guarding; /* open as long as this node lives */
};
/* UNIMPLEMENTED: it is not installed. `old`: whose sockets it takes over; 0: nobody's. */
enum fly_status haproxy_start(struct haproxy_process *p, int dir, pid_t old,
                              struct fly_error *error);
/* Whether it has ended; then *p is zero. */
bool haproxy_ended(struct haproxy_process *p);
/* It tells of each copy that goes or comes: that must not fill the disk. */
void haproxy_trim_log(int dir);
/* Why it did not start, as it said itself; "": it did not say. */
void haproxy_first_alert(int dir, char *out, size_t max);
void haproxy_end(struct haproxy_process *p);
/* Ends the HAProxy that an earlier node has left. */
void haproxy_end_previous(pid_t old);
/* It goes on for HAPROXY_LEFT_S, or until another one has taken it over and it has no connection:
 * as after this node's sudden death. */
void haproxy_leave(struct haproxy_process *p);

/* Processes that finish their connections after a reload, newest first. Starts as all zero. */
enum { HAPROXY_RETIRED_MAX = 8 };
struct haproxy_retired {
    struct haproxy_process processes[HAPROXY_RETIRED_MAX];
};
/* Moves *p there. If there is no room, the oldest process ends. */
void haproxy_retire(struct haproxy_retired *retired, struct haproxy_process *p);
/* Forgets those that have exited. */
void haproxy_reap(struct haproxy_retired *retired);

#endif
