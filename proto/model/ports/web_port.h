/*
 * web_port - what the number of a TCP port suggests about its protocol. Pure.
 */
#ifndef FLY_PROTO_MODEL_PORTS_WEB_PORT_H
#define FLY_PROTO_MODEL_PORTS_WEB_PORT_H

#include <stdint.h>

/* In the order of how likely the port speaks plain HTTP. */
enum web_port { WEB_PORT_OTHER_PROTOCOL, WEB_PORT_UNKNOWN, WEB_PORT_USUAL };

enum web_port web_port_of(uint32_t port);

#endif
