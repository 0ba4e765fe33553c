/* identity_recover - finishes or discards a change of keys that a crash has interrupted. */
#include <sodium.h>
#include <string.h>

#include "node/statedir/identity_parts.h"

static enum fly_status finish_issuer(struct identity_files *files, struct fly_error *error)
{
    const struct identity *id = files->identity;
    struct token_secret_key next;
    char text[CLUSTER_FILE_MAX];
    ssize_t size = -1;
    enum fly_status status =
        folder_read(&id->folder, CLUSTER_NEXT_ISSUER_FILE, text, sizeof text, &size, error);

    if (status != FLY_OK || size < 0) {
        return status;
    }
    if (issuer_key_decode(text, (size_t)size, &next, error) == FLY_OK &&
        memcmp(token_public_key_of(&next).bytes, id->record.issuer.bytes,
               sizeof id->record.issuer.bytes) == 0) {
        status = folder_write(&id->folder, CLUSTER_ISSUER_FILE, text, (size_t)size, error);
        files->issuer = next;
        files->present |= FILE_ISSUER;
    }
    token_secret_key_wipe(&next);
    sodium_memzero(text, sizeof text);
    return status == FLY_OK ? folder_remove(&id->folder, CLUSTER_NEXT_ISSUER_FILE, error) : status;
}

enum fly_status identity_recover(struct identity_files *files, struct fly_error *error)
{
    if ((files->present & FILE_CREDENTIAL) != 0 &&
        (files->identity->credential.roles & NODE_ROLE_ADMIT) == 0) {
        files->present &= ~(uint32_t)FILES_ADMISSION;
    }
    return finish_issuer(files, error);
}
