/** What client and server both know of the HTTP interface. */
module dev.varve.protocol {
    requires tools.jackson.core;
    requires static transitive org.jspecify;

    exports dev.varve.protocol;
}
