/*
 * placing_wire - applies placing.h to the machines that an edge lists, as a person is told.
 *
 * The owner decides when a launch comes (DESIGN 3.1). Pure.
 */
#ifndef FLY_PROTO_MODEL_PLACING_WIRE_H
#define FLY_PROTO_MODEL_PLACING_WIRE_H

#include "fly/v1/edge.pb-c.h"
#include "proto/model/placing.h"

struct placing_verdict placing_judge_message(const Fly__V1__Machine *machine,
                                             const struct placing_spec *spec);

/* Leaves those of which a launch takes one, by chance, and returns how many they are: of each
 * slice, or of the one that the packing prefers, those with the most free cores, or the least for
 * BINPACK. An allocation leaves hosts alone if it can. The machines of a slice must stand together.
 * A whole machine or devices go by preference.h instead.
 */
size_t placing_next(const Fly__V1__Machine **machines, size_t count,
                    const struct placing_spec *spec);

#endif
