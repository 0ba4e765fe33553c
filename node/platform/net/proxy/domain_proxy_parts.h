/*
 * domain_proxy_parts - the state that the files of domain_proxy share.
 */
#ifndef FLY_NODE_NET_PROXY_DOMAIN_PROXY_PARTS_H
#define FLY_NODE_NET_PROXY_DOMAIN_PROXY_PARTS_H

#include <pthread.h>

#include "node/platform/net/proxy/domain_proxy_hooks.h"

#define DOMAIN_MAP "domains.map"
#define DOMAIN_TRUSTED "{ src -f trusted }"
#define DOMAIN_LIST "certificates.list"
#define DOMAIN_DIRECTORY "certificates"

enum { DOMAIN_HTTP_PORT = 80, DOMAIN_HTTPS_PORT = 443, DOMAIN_PATH_SIZE = 64 };

/* What HAProxy has for one domain. */
struct loaded_certificate {
    char name[DOMAIN_NAME_SIZE];
    uint64_t id;      /* 0: nothing */
    uint64_t refused; /* a certificate that is not offered again */
    bool dashboard;   /* its entry in the list has the dashboard's options */
};

struct served_route {
    uint64_t id;
    char app[FLY_NAME_SIZE];
    char owner[FLY_SUBJECT_SIZE];
    char name[DOMAIN_NAME_SIZE];
    bool https;
    bool is_name;    /* "/" leads to the app's address */
    bool is_address; /* users may be sent there */
    int64_t claimed_ms;
};

struct domain_proxy {
    const struct haproxy_config *config;
    int wake;
    struct proxy_targets targets; /* these two are the loop's */
    struct proxy_targets tls_targets;

    pthread_mutex_t mutex; /* for this group */
    struct domain_routes *next;
    enum haproxy_state state;
    struct domain_proxy_status status;
    struct served_route *served; /* ordered by app, and then by preference */
    size_t served_count;
    uint64_t served_version;

    /* HAProxy's thread: */
    struct domain_routes *routes;
    struct loaded_certificate *loaded; /* ordered by name */
    size_t loaded_count;
    char *map;        /* the text that HAProxy has */
    bool has_map;     /* its configuration has the rules for domains */
    bool diverged;    /* a command failed, so only a reload gives a known state */
    bool passes_tls;  /* its configuration has the sections for TLS passthrough */
    char *sticky_map; /* NULL: its configuration has no rules for sticky sessions */
    bool https_wanted;
    struct config_address https; /* port 0: none */
    int https_error;             /* the errno of port 443 */
    uint16_t http_port;
    int http_error;
};

/* domain_proxy.c */
/* Makes the latest routes the thread's. */
void domain_proxy_take(struct domain_proxy *d);
/* Makes the thread take another step. */
void domain_proxy_wake(const struct domain_proxy *d);
/* Tells the loop what HAProxy serves now. */
void domain_proxy_publish(struct domain_proxy *d);
/* NULL: HAProxy was never offered a certificate for the name. */
const struct loaded_certificate *domain_proxy_loaded(const struct domain_proxy *d,
                                                     const char *name);

/* domain_proxy_file.c */
void domain_proxy_path(const char *name, char out[static DOMAIN_PATH_SIZE]);
/* What stands between the file and the name in the list of certificates. */
const char *domain_proxy_tls_options(const struct domain_route *route);

/* domain_proxy_tls.c */
/* The HTTPS listener of the frontend `names`. */
void domain_proxy_put_https(const struct domain_proxy *d, FILE *file);

/* domain_proxy_map.c */
/* Whether this is the first claim to its name. */
bool domain_proxy_is_first(const struct domain_routes *routes, size_t index);
/* The map's lines, from malloc. */
char *domain_proxy_map(const struct domain_proxy *d, const struct plan *plan);

#endif
