# frozen_string_literal: true

# Usage: ruby source.rb FOLDER NAME...
#
# Packs installed gems and their dependencies again, and writes a source with a compact index:
# https://guides.rubygems.org/rubygems-org-compact-index-api/
require 'digest'
require 'fileutils'
require 'rubygems/package'

def closure(name, found = {})
  return found if found.key?(name)

  found[name] = Gem::Specification.find_by_name(name)
  found[name].runtime_dependencies.each { closure(_1.name, found) }
  found
end

# Debian keeps the files of some gems with those of Ruby itself.
def files_of(spec)
  own = Dir.glob('**/*', base: spec.full_gem_path).to_h { [_1, File.join(spec.full_gem_path, _1)] }
  shared = RbConfig::CONFIG.values_at('vendordir', 'rubylibdir').flat_map do |folder|
    stem = spec.name.tr('-', '/')
    Dir.glob(["{#{spec.name},#{stem}}.rb", "#{stem}/**/*"], base: folder).map { ["lib/#{_1}", File.join(folder, _1)] }
  end
  programs = spec.executables.to_h { ["#{spec.bindir}/#{_1}", "/usr/bin/#{_1}"] }
  programs.merge(own.keys.grep(%r{\Alib/}).any? ? own : shared.to_h).select { |_, path| File.file?(path) }
end

def pack(spec, target)
  Dir.mktmpdir do |folder|
    files = files_of(spec)
    files.each do |name, path|
      FileUtils.mkdir_p(File.dirname("#{folder}/#{name}"))
      FileUtils.cp(path, "#{folder}/#{name}")
    end

    copy = spec.dup
    # A native gem stays one, though its sources are missing.
    extensions = spec.extensions.each { FileUtils.mkdir_p(File.dirname("#{folder}/#{_1}")) }
    extensions.each { FileUtils.touch("#{folder}/#{_1}") }
    copy.extra_rdoc_files = copy.test_files = []
    copy.files = files.keys
    copy.signing_key = nil
    copy.cert_chain = []
    Dir.chdir(folder) { Gem::Package.build(copy, true, false, target) }
  end
end

def info_of(spec, file)
  needs = spec.runtime_dependencies.map { "#{_1.name}:#{_1.requirement.as_list.join('&')}" }
  ruby = spec.required_ruby_version.as_list.join('&')
  "---\n#{spec.version} #{needs.join(',')}|checksum:#{Digest::SHA256.file(file)},ruby:#{ruby}\n"
end

require 'tmpdir'
root = File.expand_path(ARGV.shift)
FileUtils.mkdir_p(["#{root}/gems", "#{root}/info"])
Gem::DefaultUserInteraction.ui = Gem::SilentUI.new

lines = ARGV.each_with_object({}) { |name, found| closure(name, found) }.values.map do |spec|
  file = "#{root}/gems/#{spec.full_name}.gem"
  pack(spec, file)
  File.write("#{root}/info/#{spec.name}", info_of(spec, file))
  "#{spec.name} #{spec.version} #{Digest::MD5.file("#{root}/info/#{spec.name}")}\n"
end
File.write("#{root}/versions", "created_at: 2027-01-01T00:00:00Z\n---\n#{lines.join}")
