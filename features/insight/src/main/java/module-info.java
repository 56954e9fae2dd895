/** The static files of the web console. */
module dev.varve.console {
    requires static transitive org.jspecify;

    exports dev.varve.console;
}
