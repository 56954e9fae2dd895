/** Examples for the embedded store. */
module dev.varve.examples {
    requires dev.varve.embedded;
    requires static transitive org.jspecify;

    exports dev.varve.examples;
}
