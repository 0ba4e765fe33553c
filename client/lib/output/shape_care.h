/* shape_care - cleanings and checks of machines as JSON, for commands and for HTTP. */
#ifndef FLY_CLIENT_LIB_OUTPUT_SHAPE_CARE_H
#define FLY_CLIENT_LIB_OUTPUT_SHAPE_CARE_H

#include <jansson.h>

#include "fly/v1/common.pb-c.h"
#include "proto/model/care_wire.h"

enum { CARE_EVENT_TEXT_SIZE = CARE_TEXT_SIZE + 64 };

/* "failed its cleaning; now cleaning: last used by …", where a script gets only "failed"; "" if the
 * event says nothing of care. Returns `out`. */
const char *care_event_text(const Fly__V1__Event *event, bool for_script,
                            char out[static CARE_EVENT_TEXT_SIZE]);

/* These two return NULL if there is nothing to tell. */
json_t *shape_care(const Fly__V1__MachineCare *care);
json_t *shape_clean_time(uint32_t clean_s);

/* Of a DeclareReadyReply and a TendingStatusReply. */
json_t *shape_machine_ready(const ProtobufCMessage *message);
json_t *shape_tending(const ProtobufCMessage *message);

#endif
