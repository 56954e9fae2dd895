package dev.varve.protocol;

/** Examples of the documentation, which must compile. {@code ManualExamplesTest} compares their texts. */
@SuppressWarnings({"UnusedVariable", "unused"})
final class ManualExamples {

    void query() {
        // @start region=query :
        QueryParameters query = QueryParameters.parse("key=a%20b");
        byte[] key = query.required("key"); // 400 if missing, empty or repeated
        // @end
    }
}
