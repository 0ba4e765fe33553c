#include "node/cluster/keys/import.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/cluster/keys/packed.h"
#include "node/cluster/keys/store.h"
#include "node/statedir/identity_keys.h"
#include "proto/auth/keyfile.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/model/key.h"
#include "proto/rpc/tls_ca.h"

enum { FILE_BYTES_MAX = 4 << 20 };

/* Those before TOKENS must exist. Those from CA to TOKENS are copied unchanged. */
enum { RECORD, CA, TLS_CA_KEY, TLS_CA, TOKENS, ISSUER, TRUST, FILES };

static const char *const names[FILES] = {CLUSTER_RECORD_FILE, KEYFILE_CA, "tls-ca.key",
                                         "tls-ca.pem",        "tokens",   CLUSTER_ISSUER_FILE,
                                         KEY_STORE_FILE};

struct key_import {
    struct {
        char *text; /* NULL: absent */
        size_t size;
    } files[FILES];
    struct cluster_record record;
    struct token_secret_key issuer;
    struct unpacked trust_file;
    struct trust trust;
};

static enum fly_status read_file(struct key_import *im, const char *dir, unsigned which,
                                 struct fly_error *error)
{
    char path[PATH_MAX];
    struct stat info;

    (void)snprintf(path, sizeof path, "%s/%s", dir, names[which]);
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return errno == ENOENT && which >= TOKENS
                   ? FLY_OK
                   : fly_error_set(error, FLY_NOT_FOUND, "%s: %s", path, strerror(errno));
    }
    bool ok = fstat(fd, &info) == 0 && S_ISREG(info.st_mode) && info.st_size < FILE_BYTES_MAX;
    if (ok) {
        im->files[which].size = (size_t)info.st_size;
        im->files[which].text = calloc(1, (size_t)info.st_size + 1);
        FLY_CHECK(im->files[which].text != NULL);
        ok = fly_read_all(fd, im->files[which].text, (size_t)info.st_size) == info.st_size;
    }
    (void)close(fd);
    return ok ? FLY_OK
              : fly_error_set(error, FLY_INVALID_ARGUMENT, "%s: not a readable key file", path);
}

static enum fly_status check_authorities(struct key_import *im, struct fly_error *error)
{
    struct identity_ca ca;
    char founding[TLS_CA_TEXT_SIZE];

    if (cluster_record_decode(im->files[RECORD].text, im->files[RECORD].size, &im->record, error) !=
        FLY_OK) {
        return fly_error_wrap(error, "%s", names[RECORD]);
    }
    const bool ok = im->record.has_ca &&
                    authority_key_decode(KEYFILE_KIND_CA, im->files[CA].text, im->files[CA].size,
                                         &ca.keys, error) == FLY_OK &&
                    fly_copy_string(ca.tls_key, sizeof ca.tls_key, im->files[TLS_CA_KEY].text) &&
                    tls_ca_find(im->files[TLS_CA].text, im->record.tls_ca_hash, founding) &&
                    identity_ca_matches(&im->record, founding, &ca);
    sodium_memzero(&ca, sizeof ca);
    return ok ? FLY_OK
              : fly_error_set(error, FLY_INVALID_ARGUMENT,
                              "%s, %s or %s is damaged, or belongs to another cluster than %s",
                              names[CA], names[TLS_CA_KEY], names[TLS_CA], names[RECORD]);
}

/* Only the token keys outlive the earlier nodes. */
static enum fly_status check_trust(struct key_import *im, struct fly_error *error)
{
    const struct fly_bytes bytes = {(const uint8_t *)im->files[TRUST].text, im->files[TRUST].size};
    struct trust *t = &im->trust;

    if (bytes.data != NULL) {
        (void)unpacked_take(&im->trust_file, &fly__v1__trust_file__descriptor, bytes, error);
        const Fly__V1__TrustFile *file = im->trust_file.message;
        if (file == NULL ||
            !trust_decode((struct fly_bytes){file->state.data, file->state.len}, t)) {
            return fly_error_set(error, FLY_INVALID_ARGUMENT, "%s is damaged", names[TRUST]);
        }
    }
    t->closed = true;
    t->node_count = 0;
    sodium_memzero(t->env_key, sizeof t->env_key);
    sodium_memzero(&t->series[TRUST_GOSSIP], sizeof t->series[TRUST_GOSSIP]);
    for (uint32_t i = 0; i < t->series[TRUST_TOKEN].count; i++) {
        t->series[TRUST_TOKEN].keys[i].revocations = 0;
    }
    const struct trust_key *active = trust_active(t, TRUST_TOKEN);
    if (active != NULL) {
        memcpy(im->record.issuer.bytes, active->bytes, sizeof active->bytes);
    }
    return FLY_OK;
}

static bool is_issuer(const struct key_import *im)
{
    return memcmp(token_public_key_of(&im->issuer).bytes, im->record.issuer.bytes,
                  sizeof im->record.issuer.bytes) == 0;
}

/* Files that were copied during a rotation may disagree, so the key may be in either file. */
static enum fly_status find_issuer(struct key_import *im, struct fly_error *error)
{
    const Fly__V1__TrustFile *file = im->trust_file.message;

    if (im->files[ISSUER].text != NULL) {
        (void)issuer_key_decode(im->files[ISSUER].text, im->files[ISSUER].size, &im->issuer, error);
    }
    for (size_t i = 0; file != NULL && i < file->n_token_keys && !is_issuer(im); i++) {
        if (file->token_keys[i].len == TOKEN_SEED_SIZE) {
            token_secret_key_from_seed(file->token_keys[i].data, &im->issuer);
        }
    }
    return is_issuer(im) ? FLY_OK
                         : fly_error_set(error, FLY_INVALID_ARGUMENT,
                                         "%s is missing, damaged, or not the cluster's token key",
                                         names[ISSUER]);
}

enum fly_status key_import_read(struct key_import **out, const char *dir, struct fly_error *error)
{
    struct key_import *im = calloc(1, sizeof *im);
    enum fly_status status = FLY_OK;

    FLY_CHECK(im != NULL && sodium_init() >= 0);
    for (unsigned i = 0; i < FILES && status == FLY_OK; i++) {
        status = read_file(im, dir, i, error);
    }
    status = status == FLY_OK ? check_authorities(im, error) : status;
    status = status == FLY_OK ? check_trust(im, error) : status;
    status = status == FLY_OK ? find_issuer(im, error) : status;
    if (status != FLY_OK) {
        key_import_free(im);
        return fly_error_wrap(error, "--keys");
    }
    *out = im;
    return FLY_OK;
}

/* The new node's key is made here, because the closed state must list the node. */
static enum fly_status write_node(struct key_import *im, const struct folder *folder,
                                  struct fly_error *error)
{
    const Fly__V1__TrustFile *earlier = im->trust_file.message;
    Fly__V1__TrustFile file = FLY__V1__TRUST_FILE__INIT;
    uint8_t *state = malloc(TRUST_BYTES_MAX);
    char text[CLUSTER_FILE_MAX];
    struct node_seed seed;
    struct node_keys keys;

    randombytes_buf(seed.bytes, sizeof seed.bytes);
    node_keys_from_seed(&seed, &keys);
    const struct node_id id = node_id_of(keys.public_key);
    FLY_CHECK(state != NULL && trust_list(&im->trust, &id));
    file.state = (ProtobufCBinaryData){trust_encode(&im->trust, state), state};
    if (earlier != NULL) {
        file.token_keys = earlier->token_keys;
        file.n_token_keys = earlier->n_token_keys;
    }
    enum fly_status status = packed_write(&file.base, folder, KEY_STORE_FILE, error);
    if (status == FLY_OK) {
        status = folder_write(folder, CLUSTER_NODE_FILE, text, node_key_encode(&seed, text), error);
    }
    if (status == FLY_OK) {
        status =
            folder_write(folder, names[ISSUER], text, issuer_key_encode(&im->issuer, text), error);
    }
    free(state);
    sodium_memzero(text, sizeof text);
    sodium_memzero(&seed, sizeof seed);
    sodium_memzero(&keys, sizeof keys);
    return status;
}

enum fly_status key_import_found(struct key_import *import, const char *state,
                                 const struct node_settings *settings, int64_t now_ms,
                                 struct identity *out, struct fly_error *error)
{
    struct folder folder;
    enum fly_status status = folder_make(state, &folder, error);

    if (status == FLY_OK && (folder_has(&folder, names[RECORD]) || folder_has(&folder, "slices"))) {
        status = fly_error_set(
            error, FLY_ALREADY_EXISTS,
            "%s: this directory already belongs to a cluster; use another directory", state);
    }
    for (unsigned i = CA; i <= TOKENS && status == FLY_OK; i++) {
        if (import->files[i].text != NULL) {
            status = folder_write(&folder, names[i], import->files[i].text, import->files[i].size,
                                  error);
        }
    }
    status = status == FLY_OK ? write_node(import, &folder, error) : status;
    /* The ids of VMs and jobs begin anew, and must differ from those of the earlier cluster. */
    import->record.root_tag =
        (import->record.root_tag + randombytes_uniform(FLY_TAG_MAX - 1)) % FLY_TAG_MAX + 1;
    folder_close(&folder);
    return status == FLY_OK
               ? identity_found_as(state, settings, &import->record, now_ms, out, error)
               : status;
}

void key_import_free(struct key_import *import)
{
    if (import == NULL) {
        return;
    }
    for (unsigned i = 0; i < FILES; i++) {
        packed_free(import->files[i].text, import->files[i].size);
    }
    unpacked_fini(&import->trust_file);
    packed_free(import, sizeof *import);
}
