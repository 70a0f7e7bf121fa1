# Defines the target Symphony::symphony, from the archive and the header beside this file.
if(NOT TARGET Symphony::symphony)
    add_library(Symphony::symphony STATIC IMPORTED)
    set_target_properties(Symphony::symphony PROPERTIES
        IMPORTED_LOCATION "${CMAKE_CURRENT_LIST_DIR}/libsymphony.a"
        IMPORTED_LINK_INTERFACE_LANGUAGES C
        INTERFACE_INCLUDE_DIRECTORIES "${CMAKE_CURRENT_LIST_DIR}")
endif()
