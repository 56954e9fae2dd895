package dev.varve.sharding.balance;

import java.util.Locale;

/** The figures in the reasons of steps. */
final class Figures {

    private Figures() {}

    static String rate(double requests) {
        long rounded = Math.round(requests);
        return String.format(Locale.ROOT, "%,d %s a second", rounded, rounded == 1 ? "request" : "requests");
    }
}
