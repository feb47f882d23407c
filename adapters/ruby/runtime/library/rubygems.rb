# frozen_string_literal: true

# Loads RubyGems, for the programs that use its classes. It learns of the gems, but changes neither `require` nor `gem`.
ENV['GEM_HOME'] = ENV['GEM_PATH'] = "#{Minicloud::ROOT}/gems"
ENV['HOME'] ||= '/root'
originals = %i[require gem warn].map { Kernel.instance_method(_1) }
verbose = $VERBOSE
$VERBOSE = nil

load "#{Minicloud::STANDARD_LIBRARY}/rubygems.rb"
originals.each do |original|
  Kernel.define_method(original.name, original)
  Kernel.send(:private, original.name)
end
$VERBOSE = verbose

Gem::Specification.each do |specification|
  specification.activated = true
  Gem.loaded_specs[specification.name] = specification
end
