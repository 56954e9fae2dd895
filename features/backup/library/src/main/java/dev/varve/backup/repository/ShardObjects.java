package dev.varve.backup.repository;

import dev.varve.backup.format.ShardFolder;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;

/** The objects in the folder of one shard, by their names within it. */
record ShardObjects(Repository whole, int shard) implements Repository {

    private String path(String name) {
        return ShardFolder.path(shard, name);
    }

    private String folder(String name) {
        return name.isEmpty() ? ShardFolder.FOLDER + "/" + shard : path(name);
    }

    @Override
    public String location() {
        return whole.location();
    }

    @Override
    public void put(String name, Contents contents) throws IOException {
        whole.put(path(name), contents);
    }

    @Override
    public InputStream get(String name) throws IOException {
        return whole.get(path(name));
    }

    @Override
    public List<Listed> list(String folder) throws IOException {
        return whole.list(folder(folder)).stream()
                .map(each -> new Listed(ShardFolder.object(each.name()), each.sizeBytes(), each.modified()))
                .toList();
    }

    @Override
    public boolean isListed(String name) throws IOException {
        return whole.isListed(path(name));
    }

    @Override
    public List<String> folders(String folder) throws IOException {
        return whole.folders(folder(folder));
    }

    @Override
    public void delete(String name) throws IOException {
        whole.delete(path(name));
    }

    @Override
    public void deleteAll(List<String> names) throws IOException {
        whole.deleteAll(names.stream().map(this::path).toList());
    }

    @Override
    public void sync(String folder) throws IOException {
        whole.sync(folder(folder));
    }
}
