# frozen_string_literal: true

require 'digest'
require 'psych'

module Installer
  # The file of a gem.
  class Package
    # An image needs none of these.
    UNUSED = %r{\A(benchmarks?|docs?|examples?|ext|spec|tests?)/} #: Regexp

    attr_reader :spec #: Gem::Specification

    #: (String) -> String
    def self.of_git(name) = "the gem #{name} comes from git: use a released version, or copy it into the project and use 'path:'"

    #: (Candidate, String?) -> void
    def initialize(candidate, cache)
      @bytes = bytes_of(candidate, "#{candidate.full_name}.gem", cache)
      if candidate.checksum && Digest::SHA256.hexdigest(@bytes) != candidate.checksum
        raise Obstacle, "#{candidate.full_name}.gem does not match its checksum: check the source"
      end

      @spec = Gem::Specification.from_yaml(Zlib.gunzip(member('metadata.gz')).force_encoding(Encoding::UTF_8))
      raise Obstacle, "#{candidate.full_name}.gem contains #{spec.full_name}" if spec.full_name != candidate.full_name
    rescue Zlib::Error, Gem::Exception, Gem::Package::Error, Psych::Exception, ArgumentError => e
      raise Obstacle, "#{candidate.full_name}.gem is damaged: #{e.message}"
    end

    #: (String) -> void
    def unpack(folder)
      Gem::Package::TarReader.new(StringIO.new(Zlib.gunzip(member('data.tar.gz')))).each do |entry|
        path = File.expand_path(entry.full_name, folder)
        raise Obstacle, "#{spec.full_name}.gem has a file outside of its folder" unless "#{path}/".start_with?("#{folder}/")
        next if entry.directory? || unused?(entry.full_name)

        FileUtils.mkdir_p(File.dirname(path))
        next links[path] = File.expand_path(entry.header.linkname, File.dirname(path)) if entry.symlink?

        File.binwrite(path, entry.read)
      end
      links.each { |path, target| File.binwrite(path, File.binread(target)) if target.start_with?("#{folder}/") && File.file?(target) }
    rescue Zlib::Error, Gem::Package::Error => e
      raise Obstacle, "#{spec.full_name}.gem is damaged: #{e.message}"
    end

    private

    #: () -> Hash[String, String]
    def links = @links ||= {}

    #: (String) -> bool
    def unused?(name) = name.match?(UNUSED) && spec.require_paths.none? { name.start_with?("#{_1}/") }

    #: (Candidate, String, String?) -> String
    def bytes_of(candidate, name, cache)
      return File.binread("#{cache}/#{name}") if cache && File.file?("#{cache}/#{name}")
      raise Obstacle, Package.of_git(candidate.name) if candidate.urls.empty?

      candidate.urls.lazy.filter_map { Installer.download(_1, "gems/#{name}") }.first or
        raise Obstacle, "its source has no #{name}: it may have been withdrawn, or exist only with native code"
    end

    #: (String) -> String
    def member(name)
      Gem::Package::TarReader.new(StringIO.new(@bytes)).each { return _1.read if _1.full_name == name }
      raise Gem::Package::Error, "it has no #{name}"
    end
  end
end
