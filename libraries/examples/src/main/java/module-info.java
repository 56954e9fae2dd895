/** Examples for the libraries. */
module dev.varve.examples {
    requires dev.varve.client;
    requires transitive dev.varve.database;
    requires dev.varve.embedded;
    requires tools.jackson.databind;
    requires static transitive org.jspecify;

    exports dev.varve.examples;
}
