# The example of proto/README.md, as somebody else would build it.

fly_proto_library(greeter PROTOS greeter.proto)
foreach(program server client counter)
    add_executable(greeter_${program} ${program}.c)
    target_link_libraries(greeter_${program} PRIVATE greeter fly_options fly_sanitize)
endforeach()
fly_test(NAME unit.example COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run ${CMAKE_CURRENT_SOURCE_DIR}
    $<TARGET_FILE:greeter_server> $<TARGET_FILE:greeter_client> $<TARGET_FILE:greeter_counter>)
set_tests_properties(unit.example PROPERTIES LABELS unit TIMEOUT 120)
if(NOT FLY_SANITIZE AND NOT FLY_FUZZ)
    fly_test(NAME unit.example_by_hand COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/by_hand
        ${PROJECT_SOURCE_DIR})
    set_tests_properties(unit.example_by_hand PROPERTIES LABELS unit TIMEOUT 120)
endif()
