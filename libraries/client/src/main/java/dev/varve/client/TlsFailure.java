package dev.varve.client;

import java.net.URI;
import java.security.cert.CertPathBuilderException;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import org.jspecify.annotations.Nullable;

/** Explains why a client does not accept the certificate of a server. */
final class TlsFailure {

    private TlsFailure() {}

    /** Returns the cause and the remedy, or null if the certificate is not the cause. */
    static @Nullable String explain(URI server, @Nullable Throwable failure) {
        CertificateException certificate = cause(failure, CertificateException.class);
        if (certificate == null) {
            return null;
        }
        if (cause(failure, CertificateExpiredException.class) != null) {
            return "The certificate of " + server + " has expired. Renew it on the server (--tls-cert).";
        }
        if (cause(failure, CertificateNotYetValidException.class) != null) {
            return "The certificate of " + server + " is not valid yet. Check the clocks of both machines.";
        }
        if (cause(failure, CertPathBuilderException.class) != null
                || cause(failure, CertPathValidatorException.class) != null) {
            return "The certificate of " + server + " was signed by an authority that is not trusted. Give the"
                    + " certificate of the authority: --tls-ca FILE or VARVE_TLS_CA.";
        }
        return "The certificate of " + server + " is for another host (" + certificate.getMessage()
                + "). Use a URL with a name from the certificate, or add this name to the certificate.";
    }

    private static <T extends Throwable> @Nullable T cause(@Nullable Throwable failure, Class<T> type) {
        for (Throwable each = failure; each != null; each = each.getCause()) {
            if (type.isInstance(each)) {
                return type.cast(each);
            }
        }
        return null;
    }
}
