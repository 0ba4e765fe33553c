/* note_kind - short names for the values of fly.v1.NoteKind. */
#ifndef FLY_PROTO_MODEL_NOTE_KIND_H
#define FLY_PROTO_MODEL_NOTE_KIND_H

#include "fly/v1/admin.pb-c.h"

#define NOTE_KIND(name) FLY__V1__NOTE_KIND__NOTE_##name

#endif
