/*
 * shape_audience - each way into an app with its audience, as JSON. See docs/reference/JSON.md.
 */
#ifndef FLY_CLIENT_LIB_APP_OUTPUT_SHAPE_AUDIENCE_H
#define FLY_CLIENT_LIB_APP_OUTPUT_SHAPE_AUDIENCE_H

#include <jansson.h>

#include "fly/v1/apps.pb-c.h"
#include "proto/model/ports/audience.h"

/* Appends one entry. `address` NULL: it is not known yet. `process` NULL: the main process. */
void shape_audience_add(json_t *list, struct entrance entrance, const char *address,
                        const char *process);
/* Appends the names and domains that the edge has reported. `address` may be NULL. */
void shape_audience_add_names(json_t *list, const Fly__V1__AppAddress *address);
void shape_audience_add_published(json_t *list, Fly__V1__PublishedPort *const *ports, size_t count,
                                  const char *process);
/* Appends a link or a shared network of an app of `owner`. */
void shape_audience_add_neighbor(json_t *list, const Fly__V1__AppNeighbor *neighbor,
                                 const char *owner);
/* The app's stable port, as the edge enforces it. */
struct entrance shape_audience_stable(const Fly__V1__AppStatus *status);
/* The replica's host port, as its host has reported it. */
struct entrance shape_audience_host(const Fly__V1__AppReplica *replica);
/* Whether the replica has a host port that may be listening. */
bool shape_audience_has_host_port(const Fly__V1__AppReplica *replica);
/* The caller owns the list. `release` may be NULL. */
json_t *shape_audiences(const Fly__V1__AppStatus *status, const Fly__V1__AppRelease *release);
bool shape_audiences_include(const json_t *list, enum audience audience);

enum { SHAPE_AUDIENCE_TEXT_SIZE = 640 };

/* Describes an entry without its audience: "published port 8080/tcp of web, added by bob". */
const char *shape_audience_text(const json_t *entry, char out[static SHAPE_AUDIENCE_TEXT_SIZE]);

#endif
