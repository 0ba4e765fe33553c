/*
 * listing - the standbys in `flyrpc volume list`.
 */
#ifndef FLY_CLIENT_COMMAND_VOLUME_LISTING_H
#define FLY_CLIENT_COMMAND_VOLUME_LISTING_H

#include "client/cli/command.h"
#include "fly/v1/edge.pb-c.h"
#include "fly/v1/standby.pb-c.h"

enum { STANDBY_CELL_SIZE = 112 };

struct standby_listing {
    struct rpc_reply reply;
    const Fly__V1__ListStandbysReply *list; /* NULL: the edge did not tell */
    Fly__V1__HostVolume *absent;
    Fly__V1__HostVolume **pointers;
    Fly__V1__VolumesReply volumes;
};

/* Returns `told`, with a row for each volume with a standby or an old copy that no host has listed.
 * `owner` may be empty. */
const Fly__V1__VolumesReply *standby_listing_read(struct standby_listing *listing,
                                                  struct command *command, const char *owner,
                                                  const Fly__V1__VolumesReply *told);
void standby_listing_fini(struct standby_listing *listing);

/* "host2, 4 s old"; empty without a standby. Returns `out`. */
const char *standby_listing_cell(const struct standby_listing *listing,
                                 const Fly__V1__HostVolume *volume,
                                 char out[static STANDBY_CELL_SIZE]);
/* Adds the fields "standby" and "stranded_snapshots" to the volume's object, and returns the
 * object. */
json_t *standby_listing_shape(const struct standby_listing *listing,
                              const Fly__V1__HostVolume *volume, json_t *object);
/* Names old copies, stranded snapshots and failures. */
void standby_listing_notes(const struct standby_listing *listing, const struct command *command);

#endif
