#include "client/lib/config/own_node.h"

#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/lib/config/issuer.h"
#include "client/lib/session/address.h"
#include "proto/auth/token_chain.h"
#include "proto/base/clock.h"
#include "proto/base/small_file.h"

enum { FILE_SIZE_MAX = 64 * 1024 }; /* as flynode's */

/* Whoever follows a stream holds it for so long. */
#define TOKEN_TTL_MS (INT64_C(24) * 3600 * 1000)

/* A text of a JSON object's file; false: it has none. */
static bool read_member(const char *path, const char *key, char *out, size_t max)
{
    char text[FILE_SIZE_MAX];
    struct fly_error error;

    if (small_file_read(path, SMALL_FILE_PUBLIC, text, sizeof text, &error) != FLY_OK) {
        return false;
    }
    json_t *root = json_loads(text, 0, NULL);
    const char *value = json_string_value(json_object_get(root, key));
    bool found = value != NULL && value[0] != '\0' && fly_copy_string(out, max, value);

    json_decref(root);
    return found;
}

/* The node says in its lock where it listens. Whoever listens there when it does not hold the lock
 * is somebody else. */
static bool find_node(const char *folder, char out[static SETTINGS_ADDR_SIZE])
{
    char path[SETTINGS_PATH_SIZE + sizeof "/" CLUSTER_LOCK_FILE];
    char text[SETTINGS_ADDR_SIZE] = "";
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

    (void)snprintf(path, sizeof path, "%s/%s", folder, CLUSTER_LOCK_FILE);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return false;
    }
    bool lives = fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK &&
                 read(fd, text, sizeof text - 1) > 0;
    (void)close(fd);
    char *url = strchr(text, '\n');
    if (!lives || url == NULL || url[1] == '\0') {
        return false;
    }
    url[1 + strcspn(url + 1, "\n")] = '\0';
    return fly_copy_string(out, SETTINGS_ADDR_SIZE, url + 1);
}

bool own_node_folder(char out[static SETTINGS_PATH_SIZE])
{
    const char *told = getenv("FLYNODE_STATE");
    const char *xdg = getenv("XDG_CONFIG_HOME");
    const char *home = getenv("HOME");
    char path[SETTINGS_PATH_SIZE];
    struct stat info;

    if (told != NULL && told[0] != '\0') {
        return fly_copy_string(out, SETTINGS_PATH_SIZE, told);
    }
    int size = xdg != NULL && xdg[0] == '/'
                   ? snprintf(path, sizeof path, "%s/flylight/flynode.json", xdg)
                   : snprintf(path, sizeof path, "%s/.config/flylight/flynode.json",
                              home != NULL ? home : "");
    if ((size < (int)sizeof path && read_member(path, "state", out, SETTINGS_PATH_SIZE)) ||
        read_member("/etc/flylight/flynode.json", "state", out, SETTINGS_PATH_SIZE)) {
        return true;
    }
    (void)fly_copy_string(out, SETTINGS_PATH_SIZE, ".flylight/state");
    return lstat(".flylight", &info) == 0 && info.st_uid == geteuid() && stat(out, &info) == 0 &&
           info.st_uid == geteuid();
}

static bool has_signed(const struct issuer *issuer, const char *token)
{
    const struct token_public_key key = token_public_key_of(&issuer->key);
    struct token_chain chain;
    struct fly_error error;

    return token_chain_peek(token, strlen(token), &chain, &error) == FLY_OK &&
           token_chain_signed_by(
               &chain, &key,
               (struct fly_bytes){(const uint8_t *)issuer->record.id, strlen(issuer->record.id)});
}

void own_node_settings(struct settings *out)
{
    char folder[SETTINGS_PATH_SIZE];
    char path[SETTINGS_PATH_SIZE + sizeof "/tls-ca.pem"];
    struct fly_error error;
    struct issuer issuer;

    if (!own_node_folder(folder) || issuer_open(folder, &issuer, &error) != FLY_OK) {
        return;
    }
    if ((out->token[0] == '\0' || has_signed(&issuer, out->token)) &&
        find_node(folder, out->addr)) {
        out->addr_source = SETTINGS_FROM_OWN_NODE;
        (void)snprintf(path, sizeof path, "%s/tls-ca.pem", folder);
        if (out->ca[0] == '\0' && access(path, R_OK) == 0) {
            (void)fly_copy_string(out->ca, sizeof out->ca, path);
        }
    }
    if (out->addr_source == SETTINGS_FROM_OWN_NODE && out->token[0] == '\0') {
        out->token_source = SETTINGS_FROM_OWN_NODE;
        issuer.marks_subject = false; /* a node that cannot store its registry locks nobody out */
        (void)issuer_token(&issuer, "admin", TOKEN_SCOPE_ALL, TOKEN_TTL_MS, fly_clock_wall_ms(),
                           out->token, NULL, &error);
    }
    issuer_close(&issuer);
}
