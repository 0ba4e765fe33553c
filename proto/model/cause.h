/* cause - short names for the values of fly.v1.Cause. */
#ifndef FLY_PROTO_MODEL_CAUSE_H
#define FLY_PROTO_MODEL_CAUSE_H

#include "fly/v1/common.pb-c.h"

#define CAUSE(name) FLY__V1__CAUSE__CAUSE_##name

#endif
