/*
 * upload - sends a folder's archive or an image's layer to a host, from where the host says that it
 * is. Shell.
 */
#ifndef FLY_CLIENT_LIB_UPLOAD_H
#define FLY_CLIENT_LIB_UPLOAD_H

#include "client/lib/session/session.h"

struct upload_source {
    Fly__V1__UploadRequest about; /* with `slice`, `digest`, `size` and `layer` */
    int64_t timeout_ms;           /* for each part */
    /* Fills `failure` unless it returns FLY_OK. */
    enum fly_status (*read)(void *user, uint64_t offset, ProtobufCBinaryData out,
                            struct failure *failure);
    void (*progress)(void *user, uint64_t have);
    void *user;
};

enum fly_status upload_send(struct session *session, const struct upload_source *source,
                            struct failure *failure);

#endif
