/* removal_note - the last note of a node that Admin.Leave has stopped. */
#ifndef FLY_PROTO_MODEL_REMOVAL_NOTE_H
#define FLY_PROTO_MODEL_REMOVAL_NOTE_H

/* The client had checked the node's data before, so a repeated removal relies on this text. */
#define REMOVAL_NOTE "stopped by flyrpc machines remove"

#endif
