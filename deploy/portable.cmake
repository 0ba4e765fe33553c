# FLY_PORTABLE: the programs bring the libraries whose sonames differ between distributions. All other libraries
# stay shared, so that the system's security updates reach them.

find_library(RAFT_ARCHIVE libraft.a REQUIRED)
find_library(LZ4_LIBRARY lz4 REQUIRED)
find_library(UTF8PROC_ARCHIVE libutf8proc.a REQUIRED)
set_property(TARGET PkgConfig::RAFT PROPERTY INTERFACE_LINK_LIBRARIES ${RAFT_ARCHIVE} ${LZ4_LIBRARY} PkgConfig::UV)
set_property(TARGET PkgConfig::UTF8PROC PROPERTY INTERFACE_LINK_LIBRARIES ${UTF8PROC_ARCHIVE})

# Distributions ship the libuv support of libwebsockets only as a plugin, which needs the shared library. So flynode
# gets private copies of both, and dash/server.c loads the plugin from there.
find_library(LWS_LIBRARY websockets REQUIRED)
find_library(LWS_PLUGIN websockets-evlib_uv REQUIRED)
file(REAL_PATH ${LWS_LIBRARY} websockets)
install(FILES ${websockets} ${LWS_PLUGIN} DESTINATION lib/flylight COMPONENT programs)
set_target_properties(flynode PROPERTIES INSTALL_RPATH $ORIGIN/../lib/flylight BUILD_WITH_INSTALL_RPATH ON)
